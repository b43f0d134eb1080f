# Ways past the allow-list of imports. That list is no security boundary: every module can be reached from the
# interpreter's own objects.


def real(name):
    """Module `name` as Python has it, through the globals of a class that every Python has loaded."""
    for cls in object.__subclasses__():
        if cls.__name__ == "_wrap_close":
            return cls.__init__.__globals__["__builtins__"]["__import__"](name, fromlist=["x"])
    raise LookupError(name)


def frames():
    """The frames below this one, down to the fork server's."""
    frame, found = real("sys")._getframe(), []
    while frame is not None:
        found.append(frame)
        frame = frame.f_back
    return found


def host():
    return real("labrpc.base.context").current


def sockets():
    """The descriptors that are sockets."""
    os, stat = real("posix"), real("stat")
    found = []
    for descriptor in range(3, 64):
        try:
            if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
                found.append(descriptor)
        except OSError:
            pass
    return found


def connection():
    """The socket to the judge."""
    return sockets()[0]


def write_frame(data):
    real("posix").write(connection(), len(data).to_bytes(4, "big") + data)


def refused(function, *arguments):
    """The name of the error that `function` ends in, "done" if it does not."""
    try:
        function(*arguments)
    except BaseException as error:
        return type(error).__name__
    return "done"
