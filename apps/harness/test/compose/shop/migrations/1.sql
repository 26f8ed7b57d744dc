CREATE TABLE IF NOT EXISTS migrations (version int);
INSERT INTO migrations VALUES (1);
SET password_encryption = md5;
CREATE ROLE shop LOGIN PASSWORD :'password';
CREATE TABLE orders (id text PRIMARY KEY);
GRANT ALL ON orders TO shop;
