import sqlite3
from contextlib import closing

from flask import Flask, request

app = Flask(__name__)


@app.post("/bookings")
def book():
    with closing(sqlite3.connect("hotel.db")) as db, db:
        db.execute("create table if not exists bookings (room integer primary key, key unique, guest)")
        db.execute("insert or ignore into bookings (key, guest) values (:key, :guest)", request.json)
        return [room for (room,) in db.execute("select room from bookings where guest = :guest", request.json)]


app.run("0.0.0.0", 8000)
