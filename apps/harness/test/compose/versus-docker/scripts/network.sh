# The names that a container resolves, and the addresses that it can bind and reach.
cat >compose.yaml <<'EOF'
services:
  client:
    image: &image localhost/base
    networks: [front]
    links: ["web:linked"]
    extra_hosts: ["fixed.test:10.77.0.200", "host.docker.internal:host-gateway"]
    dns_search: [corp.test]
    dns_opt: ["timeout:2"]
  outsider:
    image: *image
    networks: [front]
    dns: [127.0.0.1] # Unknown names go here, and are refused at once.
  web:
    image: *image
    command: &serve [sh, -c, "echo $$0 >/tmp/index.html; httpd -h /tmp; exec idle", web]
    hostname: webhost
    ports: ["8080:80"]
    networks:
      front: { aliases: [www, www.shop.test] }
      back: { aliases: [inner] }
  my_db:
    image: *image
    command: *serve
    container_name: database
    user: app
    networks: [back]
  replicated:
    image: *image
    command: *serve
    scale: 2
    networks: [front]
  starting:
    image: *image
    command: *serve
    healthcheck: { test: test -e /tmp/ready, interval: 1s, start_period: 10m }
    networks: [front]
    profiles: [late]
  sidecar:
    image: *image
    network_mode: service:web
  offline:
    image: *image
    network_mode: none
networks:
  front:
  back: { internal: true }
EOF
docker compose up -d

docker compose exec -T client sh <<'EOF'
eventually get web
eventually get replicated
for name in web WEB web. www www.shop.test webhost linked network-web-1 web.network_front \
  network-web-1.network_front network-replicated-2; do
  see "request to $name" "get $name"
done
see 'name server' 'grep ^nameserver /etc/resolv.conf | sed -E "s/(172.25.)[0-9]+/\1N/"'
see 'resolver options' 'grep ^search /etc/resolv.conf; grep -o timeout:2 /etc/resolv.conf'
see 'query to 127.0.0.11' 'nslookup -type=a web. 127.0.0.11 | grep -c ^Name'
see 'IPv6 query' '! nslookup -type=aaaa web. | grep -E "NXDOMAIN|SERVFAIL|REFUSED"'
see 'addresses of two replicas' 'nslookup -type=a replicated. | grep -c ^Name'
see 'reverse lookup' 'nslookup $(hostname -i) | sed -n "s/.*name = //p"'
see 'extra_hosts' 'awk "/fixed.test/ { print \$1 }" /etc/hosts; grep -c host.docker.internal /etc/hosts'
see 'localhost' 'awk "/[ \t]localhost/ { print \$1 }" /etc/hosts'
see 'ping a service' 'ping -c1 -W5 web >/dev/null'
see 'closed port' 'nc -w5 web 81 2>&1 | grep -o "Connection refused"'
see 'interfaces' 'ls /sys/class/net | grep -E "^(eth|lo)"'
see 'own host name' 'ip -4 -o address show eth0 | grep -c " $(hostname -i)/"'
see 'own service name is a local address' 'ip -4 -o address | grep -c " $(address client)/"'
port=9000
for address in 0.0.0.0 127.0.0.1 127.0.0.2 '[::]' '[::1]'; do
  see "bind $address" "httpd -h /etc -p $address:$((port += 1))"
done
for name in localhost '$(hostname)' client network-client-1 web; do
  see "bind $name" "ip=\$(address $name) && httpd -h /etc -p \$ip:$((port += 1))"
done
see 'request to its own name' 'get client:9001/hostname | cmp - /etc/hostname'
EOF

docker compose exec -T outsider sh <<'EOF'
see 'service name with a custom name server' 'get web'
for name in inner my_db database sidecar; do see "unknown name $name" "address $name"; done
EOF

docker compose exec -T web sh <<'EOF'
eventually get my_db
for name in my_db database inner; do see "request from web to $name" "get $name"; done
port=9000
for name in web www webhost inner; do
  see "web binds $name" "ip=\$(address $name) && httpd -h /tmp -p \$ip:$((port += 1))"
done
see 'interfaces on two networks' 'ls /sys/class/net | grep ^eth'
mkdir /tmp/cgi-bin
printf '#!/bin/sh\necho\necho $REMOTE_ADDR' >/tmp/cgi-bin/peer
chmod +x /tmp/cgi-bin/peer
EOF
docker compose exec -T client sh <<'EOF'
see 'request to an address bound by name' 'get www:9002'
see 'the server sees the address of its client' 'get web/cgi-bin/peer | grep -c "$(hostname -i)"'
EOF
docker compose exec -T sidecar sh <<'EOF'
see 'shared network' 'hostname; get localhost; get my_db'
EOF
docker compose exec -T offline sh <<'EOF'
see 'no network' 'ls /sys/class/net | grep -E "^(eth|lo)"; httpd -p 127.0.0.1:80'
EOF
see 'published port' 'get "$(docker compose port web 80)"'
see 'published port on localhost' 'get 127.0.0.1:8080'

# Flotilla's `up` waits for health, so this one ends only when the service is ready.
docker compose up -d starting &
eventually docker compose exec -T starting test -e /tmp/index.html
docker compose exec -T outsider sh <<'EOF'
see 'request to a service that is not healthy yet' \
  'for try in 1 2 3 4 5; do get starting && exit; sleep 1; done; exit 1'
EOF
docker compose exec -T starting touch /tmp/ready
wait $!
