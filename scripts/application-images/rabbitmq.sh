# RabbitMQ and a client. As in the official image, its tools run as their caller, whose home is the volume.
add rabbitmq-server python3-pika
rm -rf /var/lib/rabbitmq
install -d -m 1777 -o rabbitmq -g rabbitmq /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq/conf.d
printf '%s\n' 'loopback_users.guest = false' 'log.console = true' >/etc/rabbitmq/conf.d/10-defaults.conf
