-- One job for pgbench: added, claimed and recorded by three transactions.
INSERT INTO jobs (value) VALUES (repeat('x', 100));
WITH claimed AS (
  UPDATE jobs SET state = 'running'
  WHERE id = (SELECT id FROM jobs WHERE state = 'waiting' ORDER BY priority DESC, id LIMIT 1 FOR UPDATE SKIP LOCKED)
  RETURNING id)
SELECT coalesce(max(id), 0) AS job FROM claimed \gset
UPDATE jobs SET state = 'done', result = 'done' WHERE id = :job;
