CREATE TABLE orders (id serial PRIMARY KEY);
-- Stands for loading a seed. Meanwhile pg_isready succeeds, but the server has no TCP port.
SELECT pg_sleep(3);
