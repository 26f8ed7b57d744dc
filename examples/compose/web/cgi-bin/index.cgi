#!/bin/sh
visits=$(wget -qO- http://counter:8080/) || { printf 'Status: 502\r\n\r\n'; exit; }
printf 'Content-Type: text/plain\r\n\r\n%s from %s, visit %s\n' "$GREETING" "$(hostname)" "$visits"
