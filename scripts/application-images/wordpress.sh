# Apache and PHP, with WordPress in /usr/src/wordpress, from where the official start script copies it.
add apache2 libapache2-mod-php php-mysql wordpress wordpress-theme-twentytwentythree
# Debian replaces bundled libraries with links, and some of those point to optional packages.
find /usr/share/wordpress -xtype l -delete
cp -rL /usr/share/wordpress /usr/src/wordpress
rm -rf /usr/share/wordpress /usr/src/wordpress/wp-config.php /usr/src/wordpress/.htaccess /var/www/html
chown -R www-data:www-data /usr/src/wordpress
install -d -m 1777 -o www-data -g www-data /var/www/html
ln -sf /dev/stderr /var/log/apache2/error.log
ln -sf /dev/stdout /var/log/apache2/access.log
cat >/usr/local/bin/apache2-foreground <<'END'
#!/bin/sh
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR" "$APACHE_LOCK_DIR"
rm -f "$APACHE_PID_FILE"
exec apache2 -DFOREGROUND "$@"
END
chmod 755 /usr/local/bin/apache2-foreground
