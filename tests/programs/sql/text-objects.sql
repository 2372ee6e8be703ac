-- Extensions, text search objects and collations.
CREATE SCHEMA words;
CREATE EXTENSION citext SCHEMA words;
CREATE EXTENSION unaccent SCHEMA words;
CREATE COLLATION words.any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TEXT SEARCH DICTIONARY words.stems (template = snowball, language = french);
CREATE TEXT SEARCH CONFIGURATION words.fr (copy = french);
ALTER TEXT SEARCH CONFIGURATION words.fr ALTER MAPPING FOR word WITH words.unaccent, words.stems;
CREATE TABLE words.page (
    author words.citext PRIMARY KEY,
    slug text COLLATE words.any_case UNIQUE,
    title text COLLATE "fr-x-icu",
    lexemes tsvector GENERATED ALWAYS AS (to_tsvector('words.fr', title)) STORED
);
INSERT INTO words.page VALUES ('Ann', 'Hotels', 'Les hôtels');
