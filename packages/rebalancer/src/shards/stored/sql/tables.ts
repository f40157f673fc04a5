/** The stored format. The manual prints these statements, and a test compares them. */

/** Each kind's row has the format of that kind's other rows. */
export const format = 1

export interface Tables {
  readonly kinds: string
  readonly fences: string
  readonly entities: string
}

export const tablesOf = (prefix: string): Tables => {
  // A schema may be called like a keyword, such as `user`.
  const start = prefix.replace(/^\w+(?=\.)/, '"$&"')
  return { kinds: `${start}_kinds`, fences: `${start}_fences`, entities: `${start}_entities` }
}

/** `jsonb` would refuse a string with NUL or a lone surrogate. */
const types = { pg: { key: 'text COLLATE "C"', json: "json" }, sqlite: { key: "text", json: "text" } }

export const createTables = ({ entities, fences, kinds }: Tables, dialect: "pg" | "sqlite"): ReadonlyArray<string> => [
  `CREATE TABLE IF NOT EXISTS ${kinds} (
  kind text PRIMARY KEY, format integer NOT NULL, shards integer NOT NULL, cluster text, moving_from text)`,
  `CREATE TABLE IF NOT EXISTS ${fences} (
  kind text NOT NULL, shard integer NOT NULL, token bigint NOT NULL, epoch bigint NOT NULL,
  PRIMARY KEY (kind, shard))`,
  `CREATE TABLE IF NOT EXISTS ${entities} (
  kind text NOT NULL, key ${types[dialect].key} NOT NULL, state ${types[dialect].json} NOT NULL, version bigint NOT NULL,
  alarm_at bigint, shard integer NOT NULL, hash bigint NOT NULL, full_key text,
  PRIMARY KEY (kind, key))`,
  `CREATE INDEX IF NOT EXISTS ${entities.replace(/.*\./, "")}_alarms
  ON ${entities} (kind, shard, alarm_at, key) WHERE alarm_at IS NOT NULL`
]
