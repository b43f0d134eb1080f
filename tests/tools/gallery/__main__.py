from tests.tools.gallery.make_gallery import app
from tests.tools.program import run

if __name__ == "__main__":
    run(app)
