"""Stores each POST /orders/ID as a file, a row and a list item. It retries nothing."""

import json
import os
from pathlib import Path

import redis
import sqlalchemy

UPLOADS = Path("/uploads")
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
        "rows": rows,
        "items": [item.decode() for item in queue.lrange("orders", 0, -1)],
        "uploads": {entry.name: entry.stat().st_size for entry in os.scandir(UPLOADS)},
    }


def handle(request):
    path = request["PATH_INFO"]
    if request["REQUEST_METHOD"] == "POST":
        store(os.path.basename(path), request["wsgi.input"].read())
        return "201 Created", ""
    return "200 OK", json.dumps(stored()) if path == "/orders" else ""


def application(request, start_response):
    try:
        status, text = handle(request)
    except Exception as error:
        status, text = "500 Internal Server Error", f"{type(error).__name__}: {error}"
    body = text.encode()
    start_response(status, [("Content-Length", str(len(body)))])
    return [body]
