# Python with Gunicorn, SQLAlchemy and the clients of PostgreSQL and Redis.
# A benchmark copies Node into it, which needs libatomic.
add gunicorn python3-sqlalchemy python3-psycopg2 python3-redis libatomic1
