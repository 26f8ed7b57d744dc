ARG REGISTRY
FROM ${REGISTRY}/wordpress:1
COPY shop.conf /etc/apache2/conf-enabled/
WORKDIR /app
COPY shop.php socket.php start.sh time-restart.sh version ./
