/** The SQL console with real clients, against three agents beside rqlite that also run shards. */
import { readFileSync, writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"

import { locateCompanion, requireEngine, requirePsycopg } from "@coterie/tools-engines"
import { afterAll, afterEach, assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { Client } from "pg"

import { newToken } from "../../src/config/files/apiTokens.ts"
import { OverridesReport } from "../../src/features/drain/responses.ts"
import { agreedLeader } from "./AgentCluster.ts"
import { configFile, eventually, run, type RunningAgent } from "./AgentProcess.ts"
import {
  customProgram,
  onTerminal,
  sendRaw,
  refusal,
  rowsOf,
  runClient,
  type RunningConsole,
  sharedCache,
  startConsole
} from "./SqlConsole.ts"
import { startSqlFleet } from "./SqlFleet.ts"

const suite = "the SQL console"
const psycopg = requirePsycopg(suite)
const isThere = [requireEngine("rqlite", suite), requireEngine("postgres", suite), psycopg].every(
  ({ available }) => available
)

const manual = readFileSync(join(import.meta.dirname, "../../../../docs/reference/tables.md"), "utf8")
const endless = "DO $$ BEGIN LOOP END LOOP; END $$"
const viewerToken = newToken()
const scope = Scope.makeUnsafe()
let agents: ReadonlyMap<string, RunningAgent>
let n1: RunningAgent
let listener: RunningConsole
/** Stays open: each new connection costs a second. */
let client: Client

const rows = (text: string, values?: Array<unknown>) => rowsOf(client, text, values)
const stored = async () => {
  const { drained, pausedUntil, pins } = await n1.read(OverridesReport, "/v1/steering")
  return [
    ...drained,
    ...pins.map(({ shard, space }) => `${space}/${shard}`),
    ...(pausedUntil === undefined ? [] : ["paused"])
  ]
}
const audits = () =>
  n1
    .stderr()
    .split("\n")
    .filter((line) => line.includes("/v1/steering/batch"))
const setPause = (method: string) =>
  fetch(`${n1.url}/v1/pause`, {
    method,
    headers: { "content-type": "application/json" },
    body: '{"forMs":600000}'
  })
const psql = (...args: ReadonlyArray<string>) =>
  runClient(locateCompanion("postgres", "psql"), ["-X", listener.url, ...args])
const coterieSql = (args: ReadonlyArray<string>, environment = {}) =>
  run(["sql", "--endpoint", n1.url, ...args], { ...sharedCache, ...customProgram, ...environment })
const tableNames = async () =>
  (await rows("SELECT tablename::text FROM pg_tables WHERE schemaname = 'public' ORDER BY 1")).flat() as Array<string>

describe.skipIf(!isThere)("the SQL console", { timeout: 180_000 }, () => {
  beforeAll(async () => {
    agents = await startSqlFleet(scope, viewerToken)
    n1 = agents.get("n1") ?? assert.fail()
    listener = await startConsole(n1.url, [], customProgram)
    client = new Client(listener.url).on("error", () => undefined)
    await client.connect()
    await eventually(
      () => rows("SELECT count(*)::int FROM shard_copies WHERE state = 'warm'"),
      ([[warm] = []]) => warm === 12
    )
  }, 240_000)
  afterEach(() => {
    for (const { child, stderr } of agents.values())
      if (!child.killed) assert.isNull(child.exitCode ?? child.signalCode, stderr().slice(-3000))
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it("has the cluster in its tables, with proper types", async () => {
    assert.deepStrictEqual(await rows("SELECT id, state, self, draining, tags FROM members ORDER BY id"), [
      ["n1", "alive", true, false, {}],
      ["n2", "alive", false, false, {}],
      ["n3", "alive", false, false, {}]
    ])
    const expected = {
      "SELECT g.alive, g.needed, r.role FROM groups g JOIN replicas r ON r.id = g.leader": [[3, 2, "leader"]],
      "SELECT agents FROM replicas ORDER BY 1": [[["n1"]], [["n2"]], [["n3"]]],
      "SELECT count(owner)::int, max(shard), min(token) > 0 FROM shards WHERE name = 'rooms'": [[6, 5, true]],
      "SELECT DISTINCT role FROM shard_copies ORDER BY 1": [["owner"], ["standby"]],
      "SELECT bool_and(p50_ms >= 0 AND source_replicas <> target_replicas) FROM round_trips": [[true]],
      "SELECT bool_and(at BETWEEN now() - interval '1h' AND now() + interval '1m') FROM history": [[true]],
      "SELECT DISTINCT mode, action->>'_tag' FROM decisions": [["advise", "Stay"]],
      "SELECT DISTINCT member FROM events WHERE kind = 'member' AND member <> 'n1' ORDER BY 1": [["n2"], ["n3"]],
      "SELECT * FROM problems WHERE severity = 'problem'": [],
      "SELECT member FROM operations UNION ALL SELECT owner FROM slots UNION ALL SELECT id FROM servers": []
    }
    for (const [query, found] of Object.entries(expected))
      await eventually(
        async () => assert.deepStrictEqual(await rows(query), found, query),
        () => true
      )
  })

  it("shows a feature's own table, whatever its texts hold", async () => {
    const texts = ["", "NULL", "\\.", 'a,"b"\n\\;', "=1+1", "nul\ufffd \ufffd"]
    assert.deepStrictEqual(await rows("SELECT text, some_words, json FROM oddities"), [
      ...texts.map((text) => [text, [text], { [text]: text }]),
      [null, null, null]
    ])
  })

  it("has a comment on every table and column and no reserved word among them, and the manual names each table", async () => {
    const uncommented = `SELECT relname, attname FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
      WHERE relnamespace = 'public'::regnamespace AND attnum > 0 AND (obj_description(c.oid) || col_description(c.oid, attnum)) IS NULL`
    assert.deepStrictEqual(await rows(uncommented), [])
    const reserved = `SELECT word FROM pg_get_keywords() JOIN information_schema.columns ON word IN (table_name, column_name)
      WHERE table_schema = 'public' AND catcode IN ('R', 'T')`
    assert.deepStrictEqual(await rows(reserved), [])
    for (const table of await tableNames()) if (table !== "oddities") assert.include(manual, `\`${table}\``)
  })

  it("shows ranges, routing and versions", async () => {
    const owners = await rows("SELECT shard, owner FROM shards ORDER BY 1")
    const ranges = (await client.query("show /* all */ Ranges")).rows as Array<{
      kind: string
      first: number
      last: number
      owner: string
    }>
    const spread = ranges
      .filter(({ kind }) => kind === "shard")
      .flatMap(({ first, last, owner }) =>
        Array.from({ length: last - first + 1 }, (_, index) => [first + index, owner])
      )
    assert.deepStrictEqual(spread, owners)
    const { owner, shard } = JSON.parse(await n1.text(`/v1/shard?key=${encodeURIComponent("it's; &a=b")}`)) as {
      owner: string
      shard: number
    }
    for (const routes of [
      await rows("SHOW ROUTING 'it''s; &a=b'"),
      await rows("SHOW ROUTING FOR $1", ["it's; &a=b"])
    ]) {
      assert.deepStrictEqual(
        routes.map(([kind]) => kind),
        ["group", "shard"]
      )
      assert.deepStrictEqual(routes[1], ["shard", "rooms", shard, owner])
    }
    await client.query("PAUSE; RESUME")
    const version = String((await n1.read(OverridesReport, "/v1/steering")).version)
    await eventually(
      async () =>
        assert.deepStrictEqual(
          await rows("SHOW SCHEMA VERSION"),
          ["n1", "n2", "n3"].map((id) => [id, version, version, false, null])
        ),
      () => true
    )
  })

  it("stores a transaction's changes at COMMIT with one audit line, and keeps connections apart", () =>
    listener
      .connected(
        async (other) => {
          const [[group] = []] = await rows("SELECT id FROM groups")
          const before = audits().length
          await client.query("BEGIN")
          assert.strictEqual((await client.query("DRAIN NODE $1", ["spare\";'--"])).command, "DRAIN")
          await client.query("PIN GROUP $1 TO NODE $2", [group, "n2"])
          await client.query(
            "SAVEPOINT s; DRAIN NODE n2; ROLLBACK TO s; pin shard 2 of rooms to \"n3\"; Pause for '10 min'"
          )
          await other.query("BEGIN; DRAIN NODE 'spare-other'")
          assert.deepStrictEqual(await stored(), [])
          await other.query("ROLLBACK")
          await client.query("COMMIT")
          assert.deepStrictEqual(await stored(), ["spare\";'--", `leader:${String(group)}/0`, "rooms/2", "paused"])
          assert.deepStrictEqual(
            // At the level eventual, the agent's own copy answers, and it may be a moment behind the leader.
            await eventually(
              () => rowsOf(other, "SELECT action, kind, number, until > now() FROM overrides"),
              (found) => found.length > 0
            ),
            [
              ["drain", null, null, null],
              ["pin", "group", null, null],
              ["pin", "shard", 2, null],
              ["pause", null, null, true]
            ]
          )
          assert.lengthOf(
            await eventually(
              async () => audits(),
              (lines) => lines.length > before
            ),
            before + 1
          )
          assert.deepStrictEqual(await rowsOf(other, "SHOW coterie.read_consistency"), [["eventual"]])
          assert.deepStrictEqual(await rows("SHOW coterie.read_consistency"), [["bounded_staleness:3"]])
          await other.query(
            `UNDRAIN NODE $$spare";'--$$; UNPIN GROUP '${String(group)}'; UNPIN SHARD 2 OF 'rooms'; RESUME`
          )
          // This one is lost with the connection.
          await other.query("BEGIN; PAUSE")
        },
        { options: "-c coterie.read_consistency=eventual" }
      )
      .then(async () => assert.deepStrictEqual(await stored(), [])))

  it("stores nothing of a transaction that fails", async () => {
    const failures = {
      "PIN SHARD 1 OF 'rooms' TO 'n3'; DRAIN NODE 'n3'": "55000",
      "PAUSE; DRAIN NODE 'n9'": "42704",
      "PAUSE; PIN GROUP 'nothing' TO 'n1'": "42704",
      "PAUSE; PIN SLOT 5 TO 'n1'": "42704",
      "PAUSE; UNPIN SLOT 5": "42704",
      "PAUSE; SELECT 1 / 0": "22012",
      "PAUSE; DRAIN NODE 'a b'": "22023",
      "PAUSE FOR '31 days'": "22023",
      "PAUSE; SET CONSTRAINTS ALL IMMEDIATE": "0A000",
      "SET TRANSACTION READ ONLY; PAUSE": "25006",
      ["PAUSE;".repeat(101)]: "54000",
      "PAUSE; DELETE FROM members": "42501",
      "RESET ROLE; CREATE TABLE mine (id int)": "42501",
      "PAUSE; UNDRAIN NODE": "42601"
    }
    for (const [query, code] of Object.entries(failures))
      assert.strictEqual((await refusal(client.query(query))).code, code, query)
    await client.query("BEGIN; PAUSE")
    assert.strictEqual((await refusal(client.query("DRAIN NODE"))).position, "11")
    assert.strictEqual((await refusal(client.query("RESUME"))).code, "25P02")
    assert.strictEqual((await client.query("COMMIT")).command, "ROLLBACK")
    assert.strictEqual((await refusal(client.query("PAUSE; SELECT nothing"))).position, "15")
    await client.query("DRAIN NODE IF EXISTS 'n9'; UNDRAIN NODE IF EXISTS 'n9'; UNPIN SLOT IF EXISTS 5")
    assert.deepStrictEqual(await stored(), [])
  })

  it("reads as freshly as the level says, also within a transaction", async () => {
    const isPausedAt = async (level: string) => {
      await client.query(`SET coterie.read_consistency = '${level}'`)
      return (await rows("SELECT 1 FROM overrides")).length > 0
    }
    await client.query("BEGIN READ ONLY")
    assert.isFalse(await isPausedAt("strong"))
    await setPause("POST")
    assert.isFalse(await isPausedAt("bounded_staleness:600"))
    assert.isTrue(await isPausedAt("strong"))
    await setPause("DELETE")
    assert.isFalse(await isPausedAt("bounded_staleness:0.001"))
    await client.query("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ")
    assert.isFalse(await isPausedAt("strong"))
    await setPause("POST")
    assert.isFalse(await isPausedAt("strong"))
    await client.query("ROLLBACK")
    await setPause("DELETE")
    for (const query of [
      "SET coterie.read_consistency = 'fast'",
      "set LOCAL coterie.read_consistency to 'bounded_staleness:0'",
      "SELECT set_config('coterie.read_consistency', 'x', true); TABLE members"
    ]) {
      const { code, message } = await refusal(client.query(query))
      assert.strictEqual(code, "22023")
      assert.include(message, '"strong", "eventual", or "bounded_staleness:<seconds>"')
    }
  })

  it("takes values with casts and parentheses, and a key as bytes", async () => {
    await client.query(
      "PIN SHARD ('2'::int4) OF ('rooms') TO 'n3'::varchar; PAUSE FOR '0 days 300.000000 seconds'::interval"
    )
    assert.deepStrictEqual(await stored(), ["rooms/2", "paused"])
    await client.query("UNPIN SHARD 2::INTEGER OF CAST('rooms' AS VARCHAR); RESUME")
    for (const query of ["DRAIN NODE IF EXISTS NULL", "UNPIN SLOT -1", "UNPIN SLOT 1.5", "PAUSE FOR (NULL)"])
      assert.strictEqual((await refusal(client.query(query))).code, "22023", query)
    for (const key of ["1", "22", "333", "4444"])
      for (const form of [`'${key}'::bytea`, key])
        assert.deepStrictEqual(await rows(`SHOW ROUTING ${form}`), await rows("SHOW ROUTING $1", [key]), form)
  })

  it("answers the ten questions of the manual, and names who asked for a transfer", async () => {
    const [[group, target] = []] = await rows("SELECT group_id, agents[1] FROM replicas WHERE role = 'voter' LIMIT 1")
    const moved = await run([
      "leader",
      String(group),
      "--transfer",
      String(target),
      "--reason",
      "a test",
      "--endpoint",
      n1.url
    ])
    assert.strictEqual(moved.code, 0, moved.stderr)
    await client.query("SET coterie.read_consistency = strong")
    assert.deepStrictEqual(await rows("SELECT agents[1] FROM replicas WHERE role = 'leader'"), [[target]])
    await client.query("RESET coterie.read_consistency")
    await eventually(
      () =>
        rows(
          "SELECT 1 FROM history WHERE cause = 'operator' AND reason = 'a test' AND who LIKE '%127.0.0.1 (claims to be %)'"
        ),
      (found) => found.length === 1
    )
    const questions = [
      ...(manual
        .slice(manual.indexOf("## Ten questions"))
        .split("\n## ")[0]
        ?.matchAll(/```sql\n([^`]+)```/g) ?? [])
    ]
    assert.lengthOf(questions, 10)
    for (const [, query = ""] of questions) assert.strictEqual((await client.query(query)).command, "SELECT", query)
  })

  it("serves psql: its catalog commands, each table and each statement", async () => {
    const tables = await tableNames()
    const commands = [
      "\\dt",
      "\\d+ members",
      ...tables.map((table) => `TABLE ${table}`),
      "\\copy members (id) to stdout",
      "SHOW RANGES; SHOW ROUTING 'k'; SHOW SCHEMA VERSION",
      "BEGIN; DRAIN NODE spare1; PIN SHARD IF NOT EXISTS 1 OF rooms TO n1; PAUSE; COMMIT",
      "UNDRAIN NODE spare1; UNPIN SHARD 1 OF rooms; RESUME",
      "DRAIN NODE ;"
    ]
    const { stderr, stdout } = await psql(...commands.flatMap((command) => ["-c", command]))
    for (const table of tables) assert.match(stdout, new RegExp(`public \\| ${table} +\\| table`))
    assert.match(stdout, /since_ms +\| double precision .* How long it has been in that state/)
    assert.include(stdout, "\nn1\nn2\nn3\n")
    assert.include(stdout, "BEGIN\nDRAIN\nPIN\nPAUSE\nCOMMIT\nUNDRAIN\nUNPIN\nRESUME\n")
    assert.deepStrictEqual(stderr.match(/ERROR.*/g), [
      'ERROR:  syntax error at or near ";": expected the name of a node in single quotes'
    ])
    assert.include(stderr, `LINE 1: DRAIN NODE ;\n${" ".repeat(19)}^`)
  })

  it("serves psycopg: binary rows, prepared statements, cursors, a pipeline and two connections", async () => {
    const tables = await tableNames()
    const { stderr, stdout } = await runClient(psycopg.program, [
      join(import.meta.dirname, "psycopgClient.py"),
      listener.url,
      ...tables
    ])
    assert.strictEqual(stderr, "")
    const { rows: counts, ...seen } = JSON.parse(stdout) as { rows: object }
    assert.hasAllKeys(counts, tables)
    assert.include(counts, { members: 3, replicas: 3, groups: 1, shards: 6 })
    assert.deepStrictEqual(seen, {
      prepared: [
        ["n1", true],
        ["n3", false]
      ],
      cursor: ["n1", "n2", "n3"],
      routing: ["group", "shard"],
      shown: ["kind", "node"],
      levels: ["strong", "bounded_staleness:3"],
      before: [],
      after: ["drain", "pause", "pin"],
      refused: "group nothing is not pinned",
      end: []
    })
  })

  it("refuses a wrong password, a fifth connection and a message over the limit", async () => {
    const { hostname: host, password, port } = new URL(listener.url)
    assert.strictEqual(
      (await refusal(new Client({ host, port: Number(port), password: `${password}x`, user: "a" }).connect())).code,
      "28P01"
    )
    const { connected } = listener
    await connected(() =>
      connected(() =>
        connected(async (fourth) => {
          assert.strictEqual((await refusal(connected(async () => undefined))).code, "53300")
          const { code, message } = await refusal(fourth.query(`SELECT '${"x".repeat(5_000_000)}'`))
          assert.deepStrictEqual(
            [code, message],
            ["54000", "a message of 5000010 bytes is too large; the limit is 1048576"]
          )
        })
      )
    )
    // The header alone is enough: the body never comes.
    const socket = connect(Number(port), host)
    socket.write(Buffer.from([0x7f, 0, 0, 0]))
    assert.include(Buffer.concat(await socket.toArray()).toString(), "is too large")
    assert.deepStrictEqual(await rows("SELECT 1"), [[1]])
  })

  it("ends a query at its deadline or at a cancel request, and serves the others meanwhile", async () => {
    await listener.connected(async (runner) => {
      const ended = refusal(runner.query(endless))
      assert.deepStrictEqual(await rows("SELECT 1"), [[1]])
      const key = runner as unknown as { processID: number; secretKey: number }
      const request = Buffer.alloc(16)
      for (const [index, value] of [16, 80_877_102, key.processID, key.secretKey].entries())
        request.writeInt32BE(value, 4 * index)
      const cancel = () =>
        connect(Number(new URL(listener.url).port), "127.0.0.1")
          .end(request)
          .toArray()
      const { message } =
        (await eventually(() => Promise.race([ended, cancel().then(() => undefined)]), Boolean)) ?? assert.fail()
      assert.strictEqual(message, "canceling statement due to user request")
    })
    const short = await startConsole(n1.url, ["--deadline", "3s"], customProgram)
    const { code, message } = await short.connected((runner) => refusal(runner.query(`PAUSE; ${endless}`)))
    assert.deepStrictEqual(
      [code, message],
      ["57014", "canceling statement after its deadline of 3s; --deadline sets another"]
    )
    assert.deepStrictEqual(await short.connected((next) => rowsOf(next, "TABLE overrides")), [])
  })

  it("loses no change silently when a client leaves out Sync, and drops the data of a refused COPY", async () => {
    const sent = [
      "execute SELECT 1",
      "Q SELECT 2",
      "S",
      "execute PAUSE",
      "Q SELECT 2",
      "Q COPY members FROM STDIN",
      "d x",
      "c",
      "Q SELECT 3"
    ]
    assert.strictEqual(await sendRaw(listener.url, sent), "C C ZI ZI C E0A000 ZI E42501 ZI C ZI")
    assert.deepStrictEqual(await stored(), [])
  })

  it("completes names in psql", async () => {
    const { enter } = onTerminal([
      locateCompanion("postgres", "psql") ?? "",
      "-X",
      "--no-password",
      "-v",
      "HISTFILE=/dev/null",
      listener.url
    ])
    await enter("", /coterie=[>#] $/)
    assert.include(await enter("SELECT * FROM round_t\t", /rips/), "round_trips")
    assert.include(await enter("WHERE contra\t", /dictory/), "contradictory")
  })

  it("has a prompt that goes on after Ctrl-C, and stores nothing more of the interrupted transaction", async () => {
    const { ended, enter } = onTerminal(
      [process.execPath, customProgram.PROGRAM, "sql", "--endpoint", n1.url],
      sharedCache
    )
    await enter("", /coterie=> $/)
    await enter("\\dt\r", /members +Every member[^]*coterie=> $/)
    await enter("SET coterie.read_consistency\r", /coterie-> $/)
    await enter("= eventual; BEGIN; PAUSE;\r", /coterie=\*> $/)
    await enter(`${endless};\r`, /END \$\$;/)
    await enter("\u0003", /ERROR 57014[^]*coterie=\*> $/)
    await enter("DRAIN NODE n2;\r", /ERROR 25P02[^]*coterie=\*> $/)
    await enter("COMMIT; SHOW coterie.read_consistency;\r", /ROLLBACK[^]*eventual[^]*coterie=> $/)
    await enter("\\q\r", /q/)
    assert.deepStrictEqual([await ended, await stored()], [0, []])
  })

  it("prints a table, JSON and CSV from -c, and stops a file at its first error", async () => {
    const query =
      "SELECT text, some_words, -1.5 AS n, true AS n FROM oddities WHERE text IN ('', '=1+1') OR text IS NULL"
    assert.strictEqual(
      (await coterieSql(["--csv", "-c", query])).stdout,
      `text,some_words,n,n\n"","{""""}",-1.5,t\n'=1+1,{=1+1},-1.5,t\n,,-1.5,t\n`
    )
    const { rows: found } = JSON.parse((await coterieSql(["--json", "-c", query])).stdout) as {
      rows: Array<object>
    }
    assert.deepStrictEqual(found[1], { text: "=1+1", some_words: ["=1+1"], n: -1.5, n_2: true })
    const file = await configFile(
      "SELECT id FROM members WHERE self;\nBEGIN; PAUSE;\n-- a typo\nDRAIN NODE n1 n2;\nCOMMIT;\n"
    )
    writeFileSync(file, `\ufeff${readFileSync(file, "utf8")}`, "utf16le")
    const { code, stderr, stdout } = await coterieSql([file])
    assert.deepStrictEqual([code, stdout], [2, "id\nn1\n(1 row)\nBEGIN\nPAUSE\n"])
    assert.include(stderr, "LINE 4: DRAIN NODE n1 n2;")
    assert.deepStrictEqual(await stored(), [])
  })

  it("lets a viewer read, and change nothing", async () => {
    const { code, stderr, stdout } = await coterieSql(["-c", "SELECT count(*) FROM members; PAUSE; DRAIN NODE 'n2'"], {
      COTERIE_TOKEN: viewerToken
    })
    assert.deepStrictEqual([code, stdout], [5, "count\n3\n(1 row)\n"])
    assert.include(stderr, "ERROR 42501: this needs a token with the role operator")
    assert.deepStrictEqual(await stored(), [])
  })

  it("names a dead agent in problems and in SHOW SCHEMA VERSION", async () => {
    const victim = (await agreedLeader(agents)) === "n3" ? "n2" : "n3"
    agents.get(victim)?.child.kill("SIGKILL")
    await eventually(
      () => rows("SELECT node FROM override_versions WHERE version IS NULL AND detail <> ''"),
      (found) => found.join() === victim
    )
    const problems = await eventually(
      () => rows("SELECT severity FROM problems WHERE description LIKE $1", [`%${victim}%`]),
      (found) => found.length > 0
    )
    assert.deepInclude(problems, ["problem"])
  })
})
