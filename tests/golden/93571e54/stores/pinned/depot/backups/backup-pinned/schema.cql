CREATE KEYSPACE shop WITH replication = {'class': 'org.apache.cassandra.locator.NetworkTopologyStrategy', 'dc1': '1', 'dc2': '1'}  AND durable_writes = true;

CREATE TABLE shop.customers (
    id int PRIMARY KEY,
    name text
) WITH comment = ''
    AND gc_grace_seconds = 864000;

CREATE TABLE shop.orders (
    id int PRIMARY KEY,
    item text
) WITH comment = ''
    AND gc_grace_seconds = 864000;

