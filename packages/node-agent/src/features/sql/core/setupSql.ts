/**
 * The database of a connection. It stores no rows: each table inherits those of a foreign table, which reads a file
 * under /coterie, and the engine's process asks the console for the content of such a file when it is opened. So a
 * query loads exactly the tables that it reads.
 *
 * A transaction's changes wait in `coterie.pending`, and a deferred trigger hands them to the console. PostgreSQL thus
 * decides what BEGIN, savepoints, errors and ROLLBACK mean for them.
 */
import { identifier, literal } from "./tokens.ts"

/** What the database needs to know of a table. */
export interface TableShape {
  readonly name: string
  readonly comment: string
  readonly columns: ReadonlyArray<{ readonly name: string; readonly type: string; readonly comment: string }>
}

const asOwner = "SECURITY DEFINER SET search_path = pg_catalog"

const machinery = [
  "CREATE ROLE coterie SUPERUSER",
  "SET ROLE coterie",
  "CREATE SCHEMA coterie",
  "GRANT USAGE ON SCHEMA coterie TO PUBLIC",
  "CREATE EXTENSION file_fdw SCHEMA coterie",
  "CREATE SERVER console FOREIGN DATA WRAPPER file_fdw",
  `CREATE FUNCTION coterie.ask(request jsonb) RETURNS jsonb LANGUAGE plpgsql ${asOwner} AS $$ BEGIN
    PERFORM set_config('coterie.request', request::text, true);
    RETURN pg_read_file('/coterie/request')::jsonb;
  END $$`,
  // The first gives a parameter without a type the type text. A cast would turn bytes into hexadecimal digits, and so into another key.
  "CREATE FUNCTION coterie.as_text(text) RETURNS text LANGUAGE sql RETURN $1",
  "CREATE FUNCTION coterie.as_text(bytea) RETURNS text LANGUAGE sql RETURN convert_from($1, 'UTF8')",
  "CREATE FUNCTION coterie.as_text(anyelement) RETURNS text LANGUAGE sql AS 'SELECT $1::text'",
  `CREATE FUNCTION coterie.routing(key text) RETURNS TABLE (kind text, name text, number integer, owner text) LANGUAGE sql STRICT ${asOwner} AS $$
    SELECT * FROM jsonb_to_recordset(coterie.ask(jsonb_build_object('_tag', 'Route', 'key', key)))
      AS (kind text, name text, number integer, owner text)
  $$`,
  "CREATE UNLOGGED TABLE coterie.pending (id bigint GENERATED ALWAYS AS IDENTITY, change jsonb)",
  `CREATE PROCEDURE coterie.change(change jsonb) LANGUAGE plpgsql ${asOwner} AS $$ BEGIN
    PERFORM coterie.ask(jsonb_build_object('_tag', 'Check', 'change', change, 'pending', (SELECT count(*) FROM coterie.pending),
      'isReadOnly', current_setting('transaction_read_only')::boolean));
    INSERT INTO coterie.pending (change) VALUES ($1);
  END $$`,
  `CREATE FUNCTION coterie.commit() RETURNS trigger LANGUAGE plpgsql ${asOwner} AS $$ DECLARE changes jsonb; BEGIN
    WITH sent AS (DELETE FROM coterie.pending RETURNING *) SELECT jsonb_agg(change ORDER BY id) INTO changes FROM sent;
    IF changes IS NOT NULL THEN PERFORM coterie.ask(jsonb_build_object('_tag', 'Commit', 'changes', changes)); END IF;
    RETURN NULL;
  END $$`,
  `CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON coterie.pending DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION coterie.commit()`,
  "REVOKE ALL ON FUNCTION coterie.ask FROM PUBLIC"
]

const tableSql = ({ columns, comment, name }: TableShape): ReadonlyArray<string> => {
  const table = `public.${identifier(name)}`
  return [
    `CREATE TABLE ${table} (${columns.map((column) => `${identifier(column.name)} ${column.type}`).join(", ")})`,
    `CREATE FOREIGN TABLE coterie.${identifier(`${name}_rows`)} () INHERITS (${table}) SERVER console
      OPTIONS (filename ${literal(`/coterie/tables/${name}`)}, format 'csv')`,
    `GRANT SELECT ON ${table} TO PUBLIC`,
    `COMMENT ON TABLE ${table} IS ${literal(comment)}`,
    ...columns.map((column) => `COMMENT ON COLUMN ${table}.${identifier(column.name)} IS ${literal(column.comment)}`)
  ]
}

const finish = [
  // The files have no size. A planner that expects one row would read a table again for each row of another.
  "UPDATE pg_class SET relpages = 1, reltuples = 1000 WHERE relkind = 'f'",
  "UPDATE pg_database SET datistemplate = false",
  "DROP DATABASE template0",
  "DROP DATABASE template1",
  "ALTER DATABASE postgres OWNER TO coterie",
  "REVOKE TEMP ON DATABASE postgres FROM PUBLIC",
  // A client can always return to the user of its session, so that user must have no permissions.
  "UPDATE pg_authid SET rolsuper = false, rolcreaterole = false, rolcreatedb = false, rolreplication = false, rolbypassrls = false WHERE rolname = 'postgres'"
]

/** The statements that make the database with these tables. */
export const setupSql = (tables: ReadonlyArray<TableShape>): ReadonlyArray<string> => [
  ...machinery,
  ...tables.flatMap(tableSql),
  ...finish
]
