FROM localhost:5000/notes:latest
COPY programs /
COPY rows /www/cgi-bin/rows
CMD sqlite3 /data/db 'PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS items (item)' && exec serve sqlite
