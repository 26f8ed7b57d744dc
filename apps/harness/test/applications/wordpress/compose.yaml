services:
  db:
    image: localhost:5000/mariadb:${VERSION}
    restart: always
    command: --innodb-log-file-size=8M
    environment:
      MARIADB_RANDOM_ROOT_PASSWORD: "1"
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: secret
      MARIADB_INITDB_SKIP_TZINFO: "1"
    volumes:
      - db:/var/lib/mysql
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      start_period: 5m
      interval: 10s

  wordpress:
    image: localhost:5000/wordpress:${VERSION}
    restart: always
    ports:
      - 8080:80
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: wordpress
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: secret
      WORDPRESS_CONFIG_EXTRA: |
        define('WP_HTTP_BLOCK_EXTERNAL', true);
        define('DISABLE_WP_CRON', true);
    volumes:
      - wordpress:/var/www/html
    depends_on:
      db: { condition: service_healthy }

volumes:
  db:
  wordpress:
