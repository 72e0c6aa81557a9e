-- The views of docs/guides/databases.md. They decode the ledger's records when they are read, so a commit writes nothing for them.
-- N is the group. The records are those of node/ledger/src/records.rs, and a table's rows those of node/execution/src/tables/page.rs.
CREATE SCHEMA group_N;

-- The contents of consecutive RLP items, each without its header.
CREATE FUNCTION group_N.rlp_items(encoded bytea) RETURNS bytea[] LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    -- A copy: each access to the argument would decompress it again.
    bytes bytea := encoded || ''::bytea;
    items bytea[] := '{}';
    done int := 0;
    size int;
    digits int;
BEGIN
    WHILE done < length(bytes) LOOP
        size := get_byte(bytes, done);
        IF size < 128 THEN
            size := 1;
        ELSE
            size := size % 64;
            done := done + 1;
            IF size > 55 THEN
                digits := size - 55;
                size := 0;
                FOR digit IN 1..digits LOOP
                    size := size * 256 + get_byte(bytes, done);
                    done := done + 1;
                END LOOP;
            END IF;
        END IF;
        items := array_append(items, substr(bytes, done + 1, size));
        done := done + size;
    END LOOP;
    RETURN items;
END $$;

-- The contents of the items of one RLP list.
CREATE FUNCTION group_N.rlp_list(encoded bytea) RETURNS bytea[] LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$ SELECT group_N.rlp_items((group_N.rlp_items(encoded))[1]) $$;

CREATE FUNCTION group_N.as_bigint(bytes bytea) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$ SELECT ('x' || lpad(encode(bytes, 'hex'), 16, '0'))::bit(64)::bigint $$;

-- A log can have any length. A long one would take quadratic time, and then overflow and fail the whole query.
CREATE FUNCTION group_N.as_number(bytes bytea) RETURNS numeric LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    total numeric := 0;
BEGIN
    IF length(bytes) > 32 THEN
        RETURN NULL;
    END IF;
    FOR place IN 0..length(bytes) - 1 LOOP
        total := total * 256 + get_byte(bytes, place);
    END LOOP;
    RETURN total;
END $$;

-- A contract can store any bytes, and one such row must not make a view unreadable.
CREATE FUNCTION group_N.as_text(bytes bytea) RETURNS text LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    RETURN convert_from(bytes, 'UTF8');
EXCEPTION WHEN character_not_in_repertoire OR untranslatable_character THEN
    RETURN E'\\x' || encode(bytes, 'hex');
END $$;

-- The views of blocks' contents begin at `headers`, so this one entry for each block serves a condition on `block` in all of them.
CREATE INDEX ON store_N.headers (group_N.as_bigint(key));

CREATE VIEW group_N.blocks AS
SELECT group_N.as_bigint(headers.key) AS block,
       stored[1] AS hash,
       header[1] AS parent_hash,
       to_timestamp(group_N.as_bigint(section[2]) / 1000.0) AS time,
       nullif(section[3], '') AS proposer,
       group_N.as_bigint(stored[2]) AS transactions,
       group_N.as_bigint(header[11]) AS gas_used,
       header[4] AS state_root
FROM store_N.headers,
     group_N.rlp_list(headers.value) stored,
     group_N.rlp_items(stored[3]) section,
     group_N.rlp_items(stored[4]) header;

CREATE VIEW group_N.transactions AS
SELECT group_N.as_bigint(headers.key) AS block,
       signed.place - 1 AS index,
       (SELECT (group_N.rlp_list(value))[1] FROM store_N.receipts WHERE key = headers.key || int4send(signed.place::int - 1)) AS hash,
       layout.format,
       signed.sender,
       nullif(item[layout.recipient], '') AS recipient,
       group_N.as_number(item[layout.recipient + 1]) AS value,
       item[layout.recipient + 2] AS input,
       signed.raw
FROM store_N.headers JOIN store_N.bodies USING (key),
     group_N.rlp_list(bodies.value) body,
     unnest(group_N.rlp_items(body[1]), group_N.rlp_items(body[2])) WITH ORDINALITY signed (raw, sender, place),
     get_byte(signed.raw, 0) kind,
     group_N.rlp_list(CASE WHEN kind < 128 THEN substr(signed.raw, 2) ELSE signed.raw END) item,
     LATERAL (
         SELECT CASE WHEN kind < 128 THEN 'type ' || kind WHEN cardinality(item) = 13 THEN 'fisco' ELSE 'legacy' END,
                CASE WHEN kind = 1 THEN 5 WHEN kind < 128 THEN 6 WHEN cardinality(item) = 13 THEN 5 ELSE 4 END
     ) layout (format, recipient);

CREATE VIEW group_N.transaction_places AS
SELECT key AS hash, group_N.as_bigint(substr(value, 1, 8)) AS block, group_N.as_bigint(substr(value, 9)) AS index
FROM store_N.transactions;

-- OFFSET keeps the planner from joining all headers with all receipts.
CREATE VIEW store_N.decoded_receipts AS
SELECT group_N.as_bigint(headers.key) AS block, group_N.as_bigint(substr(found.key, 9)) AS index, stored
FROM store_N.headers,
     LATERAL (SELECT * FROM store_N.receipts WHERE key BETWEEN headers.key AND headers.key || int4send(-1) OFFSET 0) found,
     group_N.rlp_list(found.value) stored;

CREATE VIEW group_N.receipts AS
SELECT block,
       index,
       stored[1] AS hash,
       group_N.as_bigint(stored[4]) AS status,
       group_N.as_bigint(stored[5]) AS gas_used,
       nullif(stored[8], '') AS contract,
       stored[9] AS output
FROM store_N.decoded_receipts;

CREATE VIEW group_N.logs AS
SELECT block,
       index,
       stored[1] AS hash,
       group_N.as_bigint(stored[2]) + emitted.place - 1 AS log_index,
       event[1] AS address,
       topic[1] AS topic0,
       topic[2] AS topic1,
       topic[3] AS topic2,
       topic[4] AS topic3,
       event[3] AS data
FROM store_N.decoded_receipts,
     unnest(group_N.rlp_items(stored[7])) WITH ORDINALITY emitted (encoded, place),
     group_N.rlp_items(emitted.encoded) event,
     group_N.rlp_items(event[2]) topic;

-- Each slot of the contract 0x1002 holds the hash of a page of rows, without leading zeros. A removed row has no fields.
CREATE VIEW group_N.table_rows AS
SELECT group_N.as_text(page[1]) AS table_name,
       group_N.as_text(page[2]) AS key,
       group_N.as_bigint(page[3]) + listed.number - 1 AS place,
       (SELECT jsonb_object_agg(group_N.as_text(item[name]), group_N.as_text(item[name + 1]))
        FROM generate_series(1, cardinality(item), 2) name) AS fields
FROM store_N.slots JOIN store_N.code ON code.key = decode(lpad(encode(slots.value, 'hex'), 64, '0'), 'hex'),
     group_N.rlp_list(code.value) page,
     unnest(page[4:]) WITH ORDINALITY listed (encoded, number),
     group_N.rlp_items(listed.encoded) item
WHERE slots.key >= decode(lpad('1002', 40, '0'), 'hex') AND slots.key < decode(lpad('1003', 40, '0'), 'hex')
  AND listed.encoded <> '';
