# nginx, with the default site where the official start scripts look for it.
add nginx
rm /etc/nginx/sites-enabled/default
printf '%s\n' 'server {' '    listen       80;' '    root /usr/share/nginx/html;' '}' >/etc/nginx/conf.d/default.conf
ln -sf /dev/stderr /var/log/nginx/error.log
ln -sf /dev/stdout /var/log/nginx/access.log
