CREATE TABLE IF NOT EXISTS shop.orders (
    id int PRIMARY KEY,
    item text
) WITH comment = ''
    AND gc_grace_seconds = 864000;
