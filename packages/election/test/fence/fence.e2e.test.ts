import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { fileURLToPath } from "node:url"

import { pollUntil, requireEngine, startPostgres } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { temporaryFolder } from "../support/temporaryFolder.ts"

const program = fileURLToPath(new URL("../support/lateWriter.ts", import.meta.url))

/** Starts a leader that writes; ends with the scope. */
const startWriter = (...options: ReadonlyArray<string>) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => {
        const child = spawn(process.execPath, ["--conditions=@coterie/source", program, ...options], {
          stdio: ["ignore", "pipe", "inherit"]
        })
        const printed: Array<string> = []
        child.stdout.setEncoding("utf8").on("data", (text: string) => printed.push(...text.trimEnd().split("\n")))
        return { child, printed }
      }),
      ({ child }) =>
        Effect.promise(async () => {
          const end = once(child, "exit")
          child.kill("SIGKILL")
          await end
        })
    ),
    ({ child, printed }) => ({
      /** Waits until it printed so many lines, and returns them. */
      lines: (count: number) =>
        Effect.promise(async () => {
          await pollUntil(
            () => (printed.length >= count ? undefined : `${options.join(" ")} printed ${printed.join(", ")}`),
            {
              timeoutMillis: 20_000
            }
          )
          return printed
        }),
      goOn: Effect.sync(() => child.kill("SIGCONT"))
    })
  )

const refusal = /^FencedOut: .* refused token \d+: a newer leader has token \d+$/

/** The old leader stands still until the next one has written; what it writes then must be refused. */
const lateWriteIsRefused = Effect.fnUntraced(function* (kind: string, where: string) {
  const old = yield* startWriter(kind, where, "old", "between")
  assert.deepStrictEqual(yield* old.lines(1), ["written"])
  const next = yield* startWriter(kind, where, "next")
  assert.deepStrictEqual(yield* next.lines(2), ["written", "written"])
  yield* old.goOn
  const [, late] = yield* old.lines(2)
  assert.match(late ?? "", refusal)
})

const createTable = "CREATE TABLE written(token BIGINT, node TEXT)"

describe("a leader that stood still, deposed meanwhile", () => {
  it.live("is refused by a SQLite file", () =>
    Effect.gen(function* () {
      const path = join(yield* temporaryFolder, "app.db")
      const database = new DatabaseSync(path)
      database.exec(createTable)
      yield* lateWriteIsRefused("sqlite", path)
      const rows = database.prepare("SELECT node FROM written ORDER BY rowid").all()
      assert.deepStrictEqual(
        rows.map(({ node }) => node),
        ["old", "next", "next"]
      )
      database.close()
    }).pipe(Effect.scoped)
  )

  it.live.skipIf(!requireEngine("postgres", "fences in PostgreSQL").available)(
    "is refused by PostgreSQL, and a write that it stood still in is undone and keeps nobody waiting",
    () =>
      Effect.gen(function* () {
        const { query, url } = yield* startPostgres()
        yield* query(createTable)
        yield* lateWriteIsRefused("postgres", url)
        assert.strictEqual(yield* query("SELECT string_agg(node, ' ') FROM written"), "old next next")

        yield* query("CREATE DATABASE other TEMPLATE template0")
        const other = url.replace(/postgres$/, "other")
        const old = yield* startWriter("postgres", other, "old", "inside")
        const inside = "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'"
        while ((yield* query(inside)) !== "1") yield* Effect.sleep("50 millis")
        const next = yield* startWriter("postgres", other, "next")
        assert.deepStrictEqual(yield* next.lines(2), ["written", "written"])
        yield* old.goOn
        const [first, second] = yield* old.lines(2)
        assert.match(first ?? "", /^FenceFailed: PostgreSQL: /)
        assert.match(second ?? "", refusal)
      }).pipe(Effect.scoped)
  )
})
