-- Searches help articles by vector, with a filter, and together with full text search. docs/guides/vectors.md explains the index.
--
--     linera-sql -f search.sql

CREATE EXTENSION IF NOT EXISTS vector;
CREATE EXTENSION IF NOT EXISTS pg_trgm;

-- A stand-in for an embedding model. It counts hashed trigrams, so it finds similar spelling, not similar meaning. With a real model, the application
-- computes the vectors: make "embedding" an ordinary column, and pass a parameter wherever a query calls embed().
CREATE FUNCTION embed(words text) RETURNS vector IMMUTABLE STRICT
RETURN (SELECT array_agg(coalesce(n, 0) ORDER BY dimension)::vector
        FROM generate_series(0, 255) dimension
        LEFT JOIN (SELECT hashtext(trigram) & 255 AS dimension, count(*)::int AS n FROM unnest(show_trgm(words)) trigram GROUP BY 1) counts
        USING (dimension));

CREATE TABLE articles (
    title     text PRIMARY KEY,
    topic     text NOT NULL,
    body      text NOT NULL,
    embedding vector(256) GENERATED ALWAYS AS (embed(title || ' ' || body)) STORED,
    lexemes   tsvector GENERATED ALWAYS AS (to_tsvector('english', title || ' ' || body)) STORED
);
CREATE INDEX ON articles USING hnsw (embedding vector_cosine_ops);
CREATE INDEX ON articles USING gin (lexemes);

INSERT INTO articles (title, topic, body) VALUES
    ('Flat tires', 'repairs', 'Report a puncture in the app, and leave the bicycle at any station.'),
    ('Brakes', 'repairs', 'Do not ride if the brakes squeak or feel soft.'),
    ('Empty battery', 'repairs', 'An electric bicycle charges at its station within two hours.'),
    ('Refunds', 'billing', 'We refund the fare if a puncture or another defect ends your ride.'),
    ('Subscriptions', 'billing', 'Cancel a monthly subscription at any time.'),
    ('Late fees', 'billing', 'We charge a fee for each hour after the first day.'),
    ('Full stations', 'riding', 'If a station has no free dock, you get ten more minutes.'),
    ('Helmets', 'riding', 'Bring your own helmet. Children must wear one.');

-- The nearest article, although the words are misspelled. For so few rows, the planner prefers an exact search to the index.
SELECT title, embedding <=> embed('cancell subscribtion') AS distance FROM articles ORDER BY distance LIMIT 1;

-- The nearest article of one topic.
SELECT title FROM articles WHERE topic = 'billing' ORDER BY embedding <=> embed('punctured bicycle') LIMIT 1;

-- Hybrid search, by reciprocal rank fusion: each of the two rankings gives an article 1 / (60 + its rank).
WITH by_vector AS (
    SELECT title, rank() OVER (ORDER BY embedding <=> embed('charging a battery'))
    FROM articles ORDER BY embedding <=> embed('charging a battery') LIMIT 20
), by_text AS (
    SELECT title, rank() OVER (ORDER BY ts_rank(lexemes, query) DESC)
    FROM articles, websearch_to_tsquery('english', 'charging or battery') query
    WHERE lexemes @@ query ORDER BY rank LIMIT 20
)
SELECT title, round(sum(1.0 / (60 + rank)), 4) AS score
FROM (TABLE by_vector UNION ALL TABLE by_text) ranks
GROUP BY title ORDER BY score DESC, title LIMIT 2;
