"""Stores each POST /orders/ID as a file, a row and a list item. It retries nothing."""

import base64
import hashlib
import json
import os
import time
from pathlib import Path

import redis
import sqlalchemy

UPLOADS = Path("/uploads")
VERSION = int(Path("version").read_text())
# RFC 6455, sections 1.3 and 5.2.
WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
TICK_FRAME = b"\x81\x04tick"

database = sqlalchemy.create_engine("postgresql://postgres@db", pool_pre_ping=True)
queue = redis.Redis("redis")


class InterruptedTransaction(Exception):
    """The server closed a connection between the pool's check and the end of its use."""


def insert_row(order):
    with database.connect() as connection:
        try:
            with connection.begin():
                connection.exec_driver_sql("INSERT INTO orders VALUES (%s)", (order,))
        except sqlalchemy.exc.DBAPIError as error:
            if error.connection_invalidated:
                raise InterruptedTransaction(error) from error
            raise


def enqueue(order):
    with queue.client() as connection:
        try:
            connection.rpush("orders", order)
        except redis.BusyLoadingError:
            # The connection is new, and has reached a server that is not ready.
            raise
        except redis.ConnectionError as error:
            raise InterruptedTransaction(error) from error


def store(order, upload):
    with open(UPLOADS / order, "ab") as file:
        file.write(upload)
    insert_row(order)
    enqueue(order)


def stored():
    with database.connect() as connection:
        rows = connection.exec_driver_sql("SELECT id FROM orders").scalars().all()
    return {
        "version": VERSION,
        "rows": rows,
        "items": [item.decode() for item in queue.lrange("orders", 0, -1)],
        "uploads": {entry.name: entry.stat().st_size for entry in os.scandir(UPLOADS)},
    }


def handle(request):
    path = request["PATH_INFO"]
    body = request["wsgi.input"].read()
    if request["REQUEST_METHOD"] == "POST":
        store(os.path.basename(path), body)
        return "201 Created", ""
    return "200 OK", json.dumps(stored()) if path == "/orders" else ""


def every_second(message):
    while True:
        yield message
        time.sleep(1)


def serve_websocket(request):
    """Takes Gunicorn's socket over, as Flask-Sock does. It raises when the client is gone."""
    digest = hashlib.sha1((request["HTTP_SEC_WEBSOCKET_KEY"] + WEBSOCKET_GUID).encode()).digest()
    socket = request["gunicorn.socket"]
    socket.sendall(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
    socket.sendall(b"Sec-WebSocket-Accept: " + base64.b64encode(digest) + b"\r\n\r\n")
    for frame in every_second(TICK_FRAME):
        socket.sendall(frame)


def application(request, start_response):
    if request["PATH_INFO"] == "/socket":
        serve_websocket(request)
    if request["PATH_INFO"] == "/events":
        start_response("200 OK", [("Content-Type", "text/event-stream")])
        return every_second(b"data: tick\n\n")

    try:
        status, text = handle(request)
    except Exception as error:
        status, text = "500 Internal Server Error", f"{type(error).__name__}: {error}"
    body = text.encode()
    start_response(status, [("Content-Length", str(len(body)))])
    return [body]
