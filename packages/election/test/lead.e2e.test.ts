import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

import { pollUntil, requireCapability, requireEngine, startPostgres } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { temporaryFolder } from "./support/temporaryFolder.ts"

const program = fileURLToPath(new URL("support/leader.ts", import.meta.url))

/** Starts the program; ends with the scope. */
const start = (...words: Array<string>) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => {
        const child = spawn(process.execPath, ["--conditions=@coterie/source", program, ...words], {
          stdio: ["ignore", "pipe", "inherit"]
        })
        const printed: Array<string> = []
        child.stdout.setEncoding("utf8").on("data", (text: string) => printed.push(text))
        return { child, printed, exit: once(child, "exit") }
      }),
      ({ child, exit }) =>
        Effect.promise(async () => {
          child.kill("SIGKILL")
          await exit
        })
    ),
    ({ child, exit, printed }) => ({
      prints: (text: string) =>
        Effect.promise(() =>
          pollUntil(() => (printed.join("").includes(text) ? undefined : printed.join("")), {
            timeoutMillis: 30_000
          })
        ),
      printed,
      signal: Effect.sync(() => child.kill("SIGTERM")),
      /** Sends SIGTERM, and returns how the process ended. */
      stop: Effect.promise(async () => {
        child.kill("SIGTERM")
        const [, signal] = (await exit) as [number | null, string | null]
        return signal
      })
    })
  )

describe("a process that leads", () => {
  it.skipIf(!requireCapability("network-namespaces", "the first process of a container").available)(
    "ends after SIGTERM also as the first process of a container, which the signal itself cannot end",
    async ({ onTestFinished }) => {
      // The shell prints its id outside the container, and then becomes the program.
      const container = [
        "--pid",
        "--kill-child",
        "sh",
        "-c",
        'read pid rest </proc/self/stat; echo $pid; exec "$@"',
        "sh"
      ]
      const node = [process.execPath, "--conditions=@coterie/source", program, "sqlite::memory:"]
      const child = spawn("unshare", [...container, ...node], { stdio: ["ignore", "pipe", "inherit"] })
      onTestFinished(() => void child.kill("SIGKILL"))
      let printed = ""
      child.stdout.on("data", (text) => (printed += text))
      await pollUntil(() => (printed.includes("leads") ? undefined : printed), { timeoutMillis: 100_000 })
      process.kill(Number.parseInt(printed), "SIGTERM")
      assert.deepStrictEqual(await once(child, "close"), [143, null])
      assert.include(printed, "tidied up")
    }
  )

  it.live("finishes its work and hands over when it is told to stop, and then ends by the signal as ever", () =>
    Effect.gen(function* () {
      const store = `sqlite:${join(yield* temporaryFolder, "app.db")}`
      const first = yield* start(store)
      yield* first.prints("leads with token")
      const next = yield* start(store)
      assert.strictEqual(yield* first.stop, "SIGTERM")
      yield* first.prints("tidied up")
      // Its lease would last an hour.
      yield* next.prints("leads with token")
    }).pipe(Effect.scoped)
  )

  it.live("takes a signal that comes twice for one stop", () =>
    Effect.gen(function* () {
      const leader = yield* start("sqlite::memory:", "1000", "twice")
      yield* leader.prints("leads with token")
      assert.strictEqual(yield* leader.stop, "SIGTERM")
      yield* leader.prints("tidied up")
    }).pipe(Effect.scoped)
  )

  it.live("ends at once at a later signal", () =>
    Effect.gen(function* () {
      const leader = yield* start("sqlite::memory:", "8000")
      yield* leader.prints("leads with token")
      const again = yield* Effect.forkChild(Effect.forever(Effect.delay(leader.signal, 200)))
      assert.strictEqual(yield* leader.stop, "SIGTERM")
      yield* Fiber.interrupt(again)
      assert.match(leader.printed.join(""), /tidies up\n$/)
    }).pipe(Effect.scoped)
  )

  it.live("leaves the end of the process to the program's own listener, also one added with once", () =>
    Effect.gen(function* () {
      const leader = yield* start(`sqlite:${join(yield* temporaryFolder, "app.db")}`, "once")
      yield* leader.prints("leads with token")
      assert.isNull(yield* leader.stop)
      yield* leader.prints("own clean-up ended")
    }).pipe(Effect.scoped)
  )

  it.live.skipIf(!requireEngine("postgres", "lead with PostgreSQL").available)(
    "waits for a database that is down at the start",
    () =>
      Effect.gen(function* () {
        const { node, url } = yield* startPostgres()
        yield* node.kill
        const leader = yield* start(url)
        yield* leader.prints("so this node cannot take or renew the lease")
        yield* node.restart
        yield* leader.prints("leads with token")
      }).pipe(Effect.scoped)
  )
})
