#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\nHello from container %s\n' "$(hostname)"
