# Python with Gunicorn, SQLAlchemy and the clients of PostgreSQL and Redis.
add gunicorn python3-sqlalchemy python3-psycopg2 python3-redis
