#!/bin/sh
# Gives a new server what an installed system has, and makes its services trust the certificate in $1.
echo "127.0.0.1 localhost $(hostname)" >/etc/hosts
echo "nameserver 127.0.0.1" >/etc/resolv.conf
printf 'icmp 1\ntcp 6\nudp 17\n' >/etc/protocols
echo "$1" >/etc/registry.crt
printf '[Manager]\nDefaultEnvironment=NODE_EXTRA_CA_CERTS=/etc/registry.crt\n' >/etc/systemd/system.conf
mkdir /etc/systemd/system/flotillad.service.d
printf '[Service]\nStandardOutput=append:/var/log/flotillad.log\n' >/etc/systemd/system/flotillad.service.d/log.conf
systemctl daemon-reload
