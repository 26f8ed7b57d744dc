"""Publishes its argument. Without one, it prints all messages and leaves them in the queue."""
import sys

import pika

with pika.BlockingConnection(pika.ConnectionParameters("rabbitmq")) as connection:
    channel = connection.channel()
    channel.queue_declare("tasks", durable=True)
    if len(sys.argv) > 1:
        channel.confirm_delivery()
        channel.basic_publish("", "tasks", sys.argv[1], pika.BasicProperties(delivery_mode=2))
    else:
        while body := channel.basic_get("tasks")[2]:
            print(body.decode())
