#!/bin/sh
php /app/socket.php &
exec apache2-foreground
