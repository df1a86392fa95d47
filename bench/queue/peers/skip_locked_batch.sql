-- :batch jobs for pgbench: added, claimed and recorded by three transactions.
INSERT INTO jobs (value) SELECT repeat('x', 100) FROM generate_series(1, :batch);
WITH claimed AS (
  UPDATE jobs SET state = 'running'
  WHERE id = ANY (ARRAY(
    SELECT id FROM jobs WHERE state = 'waiting' ORDER BY priority DESC, id LIMIT :batch FOR UPDATE SKIP LOCKED))
  RETURNING id)
SELECT coalesce(array_agg(id), '{}') AS ids FROM claimed \gset
UPDATE jobs SET state = 'done', result = 'done' WHERE id = ANY (CAST(:ids AS bigint[]));
