# Redis, which is also Sentinel. The start script gives /data to the user redis and runs the command as that user.
add redis-server
install -d -o redis -g redis /data
cat >/usr/local/bin/start <<'END'
#!/bin/sh
chown -R redis /data
exec gosu redis "$@"
END
chmod 755 /usr/local/bin/start
