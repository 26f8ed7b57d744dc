# MariaDB with Galera, laid out as the official start script expects it.
# Debian's package creates no database if it finds this file.
mkdir -p /var/lib/mysql/mysql /docker-entrypoint-initdb.d
touch /var/lib/mysql/mysql/user.frm
add mariadb-server pwgen tzdata zstd iproute2 lsof rsync socat
rm -r /var/lib/mysql /etc/mysql/mariadb.conf.d/50-mysqld_safe.cnf
install -d -o mysql -g mysql /var/lib/mysql
install -d -m 1777 -o mysql -g mysql /run/mysqld
sed -i '/^bind-address/d' /etc/mysql/mariadb.conf.d/50-server.cnf
printf '%s\n' '[mariadbd]' 'host-cache-size = 0' 'skip-name-resolve' >/etc/mysql/mariadb.conf.d/05-no-name-lookups.cnf
