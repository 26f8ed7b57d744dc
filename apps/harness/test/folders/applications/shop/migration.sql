CREATE TABLE IF NOT EXISTS orders (item text);
CREATE OR REPLACE VIEW release AS SELECT 'first' AS name;
