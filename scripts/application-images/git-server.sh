# sshd and cron under supervisord. Like LinuxServer.io's images, it gives its user the IDs in PUID and PGID.
add openssh-server openssh-client git supervisor cron sudo
rm /etc/ssh/ssh_host_*
useradd --uid 911 --user-group --no-create-home --home-dir /config --shell /bin/bash --password '*' git
echo 'git ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/git
printf '%s\n' 'HostKey /config/host_key' 'PasswordAuthentication no' >/etc/ssh/sshd_config.d/container.conf
cat >/etc/supervisor/conf.d/services.conf <<'END'
[program:sshd]
command=/usr/sbin/sshd -D -e

[program:cron]
command=/usr/sbin/cron -f
END
cat >/usr/local/bin/start <<'END'
#!/bin/sh
set -e
groupmod --non-unique --gid "${PGID:-911}" git
usermod --non-unique --uid "${PUID:-911}" git
mkdir -p /run/sshd /config/.ssh
echo "$PUBLIC_KEY" >/config/.ssh/authorized_keys
chown -R git:git /config
[ -e /config/host_key ] || ssh-keygen -q -t ed25519 -N '' -f /config/host_key
[ ! -e /crontab ] || crontab -u git /crontab
exec supervisord --nodaemon --configuration /etc/supervisor/supervisord.conf
END
chmod 755 /usr/local/bin/start
