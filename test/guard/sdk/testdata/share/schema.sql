-- The table has no constraint, so only the pool and the guard keep its steps unique.
CREATE TABLE steps (name text, step int, token bigint);
CREATE INDEX ON steps (name, step);

CREATE FUNCTION last_step(fence text, own bigint) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  PERFORM coordd_fence(fence, own);
  RETURN (SELECT coalesce(max(step), 0) FROM steps WHERE name = fence);
END $$;

CREATE FUNCTION add_step(fence text, own bigint, number int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  PERFORM coordd_fence(fence, own);
  INSERT INTO steps VALUES (fence, number, own);
  RETURN number;
END $$;
