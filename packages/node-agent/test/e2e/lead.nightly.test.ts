/** `coterie lead` with real shells. `bench -- lead` measures it beside `etcdctl lock`. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { joinElection } from "@coterie/election/lead"
import { freePorts, httpAnswer, listens, pollUntil, requireEngine, requireVersions } from "@coterie/tools-engines"
import { afterAll, assert, describe, it, onTestFinished } from "vitest"

import { program } from "./program.ts"

const folder = mkdtempSync(join(tmpdir(), "coterie-lead-"))
const started: Array<ReturnType<typeof spawn>> = []
afterAll(() => {
  for (const child of started) child.kill("SIGKILL")
  rmSync(folder, { recursive: true })
})

let stores = 0
const newStore = () => `sqlite:${join(folder, `${++stores}.db`)}`

const until = (condition: () => Promise<boolean> | boolean, state = () => "") =>
  pollUntil(async () => ((await condition()) ? undefined : `not yet: ${state()}`), { timeoutMillis: 60_000 })

const start = ([command = "", ...words]: ReadonlyArray<string>, env = {}) => {
  const child = spawn(command, words, { env: { ...process.env, ...env } })
  started.push(child)
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text))
  return {
    child,
    output: () => output,
    code: once(child, "close").then(([code]) => code as number | null),
    /** Waits for the pattern, and gives the numbers in its groups. */
    prints: async (pattern: RegExp) => {
      await until(
        () => pattern.test(output),
        () => output
      )
      return (pattern.exec(output) ?? []).slice(1).map(Number)
    }
  }
}

const coterie = (words: ReadonlyArray<string>, env = {}) => start([process.execPath, program, "lead", ...words], env)
const lead = (store: string, script: string, ...flags: Array<string>) =>
  coterie(["--store", store, ...flags, "--", "sh", "-c", script])

const isRunning = (pid: number): boolean => {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"))
  } catch {
    return false
  }
}

/** Ignores SIGTERM, as its child does. Prints the watchdog, itself and the child. */
const stubborn = 'trap "" TERM; sleep 100 & echo "runs $PPID $$ $!"; wait'
const runs = /runs (\d+) (\d+) (\d+)/
const unreachable = async () => `redis://:s3cr3t@127.0.0.1:${(await freePorts(1))[0]}`

describe("coterie lead", () => {
  it("gives the command its token, arguments and streams, and passes its exit code on", async () => {
    const script = 'read line; echo "$line $COTERIE_FENCING_TOKEN $1 [$COTERIE_STORE]"; exit 42'
    const first = coterie(["--lease=1h", "--", "sh", "-c", script, "sh", "--help"], {
      COTERIE_STORE: `sqlite:${folder}/env.db`
    })
    first.child.stdin.end("hello\n")
    assert.strictEqual(await first.code, 42)
    assert.match(first.output(), /^hello \d+ --help \[\]\n$/)
    writeFileSync(join(folder, "url"), `sqlite:${folder}/env.db\n`)
    const next = coterie([
      "--store-file",
      join(folder, "url"),
      "--",
      "sh",
      "-c",
      "echo $COTERIE_FENCING_TOKEN; kill -9 $$"
    ])
    assert.strictEqual(await next.code, 137)
    assert.isAbove(Number(next.output()), Number(first.output().split(" ")[1]))
  })

  it("refuses mistakes before it waits", async () => {
    const store = await unreachable()
    for (const [words, code, message] of [
      [["--store", store, "--", "no-such-program"], 127, "no-such-program: command not found"],
      [["--store", store, "--", import.meta.filename], 126, "not executable"],
      [["--store", store, "--skip-if-held", "--"], 2, "no command follows --"],
      [["--store", store, "--period=1h", "--", "true"], 2, "--period needs --name"],
      [["--store", store, "--now", "--", "true"], 2, "--now needs --name"],
      [["--", "true"], 2, "name a store"],
      [["--store", "redis://:s3cr3t@host:0", "--", "true"], 2, "must have a port"]
    ] as const) {
      const run = coterie(words)
      assert.strictEqual(await run.code, code, run.output())
      assert.include(run.output(), message)
      assert.notInclude(run.output(), "s3cr3t")
    }
  })

  it("says that a script's interpreter is missing", async () => {
    writeFileSync(join(folder, "script"), "#!/no/such/python\n", { mode: 0o755 })
    const run = coterie(["--store", newStore(), "--", join(folder, "script")])
    assert.strictEqual(await run.code, 127)
    assert.include(run.output(), "the interpreter in its #! line")
  })

  it("lets the command finish after a second signal", async () => {
    const run = lead(newStore(), 'trap "echo tidies; read line; exit 7" TERM; echo runs; sleep 100 & wait')
    await run.prints(/runs/)
    run.child.kill("SIGTERM")
    await run.prints(/tidies/)
    run.child.kill("SIGTERM")
    run.child.stdin.end("\n")
    assert.strictEqual(await run.code, 7)
  })

  it("waits for a store that is away, with its password out of the list of processes; a job of cron gives up", async () => {
    const waiting = lead(await unreachable(), "echo ran")
    await waiting.prints(/ECONNREFUSED/)
    assert.notInclude(readFileSync(`/proc/${waiting.child.pid}/cmdline`, "utf8") + waiting.output(), "s3cr3t")
    waiting.child.kill("SIGTERM")
    assert.strictEqual(await waiting.code, 143)
    assert.strictEqual(await lead(await unreachable(), "echo ran", "--skip-if-held", "--timeout=300ms").code, 3)
  })

  it("passes SIGHUP and SIGTERM on, and kills what ignores SIGTERM or outlives the command", async () => {
    const run = lead(
      newStore(),
      `trap "echo hup" HUP; trap "exit 7" TERM; (trap "" HUP; ${stubborn}) & while :; do wait; done`,
      "--hand-over=300ms"
    )
    const [, , child] = await run.prints(runs)
    await until(() => run.child.kill("SIGHUP") && run.output().includes("hup"))
    run.child.kill("SIGTERM")
    assert.strictEqual(await run.code, 7)
    await until(() => !isRunning(child))
  })

  it("passes other signals to the command alone, each time; a process that waits ignores all but SIGQUIT", async () => {
    const names = ["HUP", "USR1", "USR2", "WINCH", "ALRM", "CONT", "URG", "IO", "PWR", "HUP", "QUIT"]
    const traps = (who: string) => names.map((name) => `trap "echo ${who} ${name}" ${name}`).join("; ")
    const store = newStore()
    const leader = lead(
      store,
      `${traps("command")}; (${traps("child")}; echo runs; while :; do sleep 0.1; done) & while :; do wait; done`,
      "--self=a"
    )
    await leader.prints(/runs/)
    const waiting = lead(store, "echo ran")
    await waiting.prints(/a leads/)
    // Until the watchdog has reported the start, signals are dropped.
    await until(() => leader.child.kill("SIGWINCH") && leader.output().includes("WINCH"))
    for (const { child } of [leader, waiting])
      for (const stop of ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const) child.kill(stop)
    for (const name of names) {
      const count = () => leader.output().split(`command ${name}\n`).length
      const before = count()
      for (const { child } of [leader, waiting]) child.kill(`SIG${name}` as NodeJS.Signals)
      await until(() => count() > before, leader.output)
    }
    assert.deepStrictEqual([await waiting.code, waiting.output()], [131, "coterie: a leads\n"])
    assert.notMatch(leader.output(), /child|Debugger/)
    assert.lengthOf(leader.output().match(/HUP/g) ?? [], 2)
    leader.child.kill("SIGTERM")
    assert.strictEqual(await leader.code, 143)
  })

  it.each(["a stop", "the watchdog's death"])(
    "%s ends descendants in groups and sessions of their own",
    async (fault) => {
      writeFileSync(join(folder, "stray"), '#!/bin/sh\ntrap "" TERM; echo "stray $$"; exec sleep 100\n', {
        mode: 0o755
      })
      const stray = join(folder, "stray")
      const script = `echo "runs $PPID"; (timeout 100 env -i ${stray} &); env -i setsid ${stray} & setsid --fork ${stray}; env -i setsid --fork ${stray}; wait`
      const run = lead(newStore(), script, "--hand-over=300ms")
      const [watchdog, ...strays] = await run.prints(/runs (\d+)\nstray (\d+)\nstray (\d+)\nstray (\d+)\nstray (\d+)/)
      if (fault === "a stop") run.child.kill("SIGTERM")
      else process.kill(watchdog, "SIGKILL")
      await once(run.child, "exit")
      assert.deepStrictEqual(strays.filter(isRunning), [])
    }
  )

  it.skipIf(!requireEngine("valkey", "a daemon as the command").available)(
    "a stop ends a real daemon, which has overwritten its environment with its title",
    async () => {
      const files = `--unixsocket ${folder}/valkey.sock --pidfile ${folder}/valkey.pid --dir ${folder}`
      const daemon = `${requireVersions("valkey", "a daemon as the command")[0].program} --port 0 --daemonize yes ${files}`
      const script = `${daemon}; until [ -S ${folder}/valkey.sock ] && [ -s ${folder}/valkey.pid ]; do sleep 0.05; done; echo "runs $(cat ${folder}/valkey.pid)"; exec sleep 100`
      const run = lead(newStore(), script)
      const [pid] = await run.prints(/runs (\d+)/)
      onTestFinished(() => void (isRunning(pid) && process.kill(pid, "SIGKILL")))
      run.child.kill("SIGTERM")
      await once(run.child, "exit")
      assert.isFalse(isRunning(pid))
    }
  )

  it("closes the debugger that SIGUSR1 has opened while Node was starting", async () => {
    const [port] = await freePorts(1)
    const early = 'process.kill(process.pid, "SIGUSR1"); while (!process.getBuiltinModule("inspector").url());'
    const node = [process.execPath, `--inspect-port=127.0.0.1:${port}`, `--import=data:text/javascript,${early}`]
    const run = start([...node, program, "lead", "--store", newStore(), "--", "sh", "-c", "echo runs; read line"])
    await run.prints(/Debugger listening[^]*runs/)
    assert.include(await listens(port), "ECONNREFUSED")
    run.child.stdin.end("\n")
    assert.strictEqual(await run.code, 0)
  })

  it("leaves its lease to expire after kill -9, because its command may outlive it", async () => {
    const store = newStore()
    const killed = lead(store, "echo runs; exec sleep 100", "--lease=3s")
    await killed.prints(/runs/)
    killed.child.kill("SIGKILL")
    await killed.code
    const since = performance.now()
    const next = await joinElection({ store, signal: new AbortController().signal })
    onTestFinished(() => next.stop())
    using database = new DatabaseSync(store.slice("sqlite:".length))
    assert.match(String(database.prepare("SELECT holder FROM coterie_lease").get()?.holder), /#\w+$/)
    await until(() => next.isLeader())
    assert.isAtLeast(performance.now() - since, 3000)
  })

  it("lets a stopped command act on SIGTERM", async () => {
    const run = lead(newStore(), 'trap "exit 7" TERM; echo "runs $$"; kill -STOP $$; sleep 100')
    const [pid] = await run.prints(/runs (\d+)/)
    await until(() => readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T "))
    run.child.kill("SIGTERM")
    assert.strictEqual(await run.code, 7)
  })

  it("names a command that it may not signal, and keeps the lease from a second copy", async ({ skip }) => {
    skip(process.getuid?.() !== 0, "needs root, to change the user")
    const store = newStore()
    const run = start([
      ..."setpriv --bounding-set -kill --inh-caps -kill".split(" "),
      process.execPath,
      program,
      "lead",
      `--store=${store}`,
      "--hand-over=100ms",
      "--",
      ..."setpriv --reuid 65534 --regid 65534 --clear-groups sh -c".split(" "),
      'echo "runs $$"; exec sleep 100 >&- 2>&-'
    ])
    const [pid] = await run.prints(/runs (\d+)/)
    run.child.kill("SIGTERM")
    const code = await run.code
    process.kill(pid, "SIGKILL")
    assert.strictEqual(code, 1)
    assert.include(run.output(), `the command still runs, because this process may not signal process ${pid} (sleep)`)
    using database = new DatabaseSync(store.slice("sqlite:".length))
    assert.isString(database.prepare("SELECT holder FROM coterie_lease").get()?.holder)
  })

  it("--period runs a job once, beside its run and after it, and again in the next period", async () => {
    const store = newStore()
    const job = (script: string) => lead(store, script, "--name=backup", "--period=1h")
    const first = job("echo runs; read line; exit 5")
    await first.prints(/runs/)
    const beside = job("echo ran")
    assert.deepStrictEqual([await beside.code, beside.output()], [0, ""])
    first.child.stdin.end("\n")
    assert.strictEqual(await first.code, 5)
    const shown = start([process.execPath, program, "jobs", "--store", store, "backup", "--max-age=1h"])
    assert.strictEqual(await shown.code, 4)
    assert.match(shown.output(), /^backup .* failed: exit code 5$/m)
    const late = job("echo ran")
    assert.deepStrictEqual([await late.code, late.output()], [0, ""])
    using database = new DatabaseSync(store.slice("sqlite:".length))
    // An hour passes for both records: that of the ticks, and that of the runs.
    for (const name of ["backup#jobs", "backup#outcomes"]) {
      const { holder } = database.prepare("SELECT holder FROM coterie_lease WHERE name = ?").get(name)
      const aged = holder.replaceAll(/(?<="atMillis":)\d+/g, (millis) => Number(millis) - 3_600_000)
      database.prepare("UPDATE coterie_lease SET holder = ? WHERE name = ?").run(aged, name)
    }
    const next = job("echo ran")
    assert.deepStrictEqual([await next.code, next.output()], [0, "ran\n"])
  })

  it("--now runs a failed job again, records that run, and uses up no tick", async () => {
    const store = newStore()
    const job = (script: string, flag: string) => lead(store, script, "--name=backup", flag)
    assert.strictEqual(await job("exit 0", "--now").code, 0)
    assert.strictEqual(await job("exit 5", "--period=1h").code, 5)
    const again = job("echo ran", "--now")
    assert.deepStrictEqual([await again.code, again.output()], [0, "ran\n"])
    const shown = start([process.execPath, program, "jobs", "--store", store, "backup"])
    assert.strictEqual(await shown.code, 0)
    assert.match(shown.output(), /^backup .* succeeded$/m)
  })

  it.concurrent("--period exits with 3 when the store cannot be reached", async () => {
    const job = lead(await unreachable(), "echo ran", "--name=backup", "--lease=3s", "--period=1s")
    assert.strictEqual(await job.code, 3)
  })

  it.concurrent("--period frees the lease of a crashed run, also if that takes longer than a period", async () => {
    const store = newStore()
    const job = (script: string, period: string) => lead(store, script, "--name=poll", "--lease=3s", period)
    const crashed = job(stubborn, "--period=1h")
    await crashed.prints(runs)
    crashed.child.kill("SIGKILL")
    await crashed.code
    const next = job("echo ran", "--period=1s")
    assert.strictEqual(await next.code, 6)
    using database = new DatabaseSync(store.slice("sqlite:".length))
    const lease = database.prepare("SELECT holder FROM coterie_lease WHERE name = 'poll'").get()
    assert.isNull(lease?.["holder"], next.output())
  })

  it.concurrent.each(["SIGKILL", "SIGSTOP"] as const)(
    "after %s, the group is gone before the next command starts",
    async (signal) => {
      const store = newStore()
      const first = lead(store, stubborn, "--lease=3s", "--self=a")
      const [, ...group] = await first.prints(runs)
      const next = lead(
        store,
        `cat ${group.map((pid) => `/proc/${pid}/cmdline`).join(" ")} 2>/dev/null; echo next`,
        "--lease=3s"
      )
      await next.prints(/a leads/)
      // A process that is stopped in the middle of a renewal would keep the file locked.
      using database = new DatabaseSync(store.slice("sqlite:".length), { timeout: 60_000 })
      database.exec("BEGIN IMMEDIATE")
      first.child.kill(signal)
      database.exec("ROLLBACK")
      assert.strictEqual(await next.code, 0)
      assert.match(next.output(), /^(coterie: a leads\n)+next\n$/)
      if (signal === "SIGKILL") return
      first.child.kill("SIGCONT")
      await first.prints(/it starts again when this process leads\nruns/)
    }
  )

  it.concurrent("stops the command with SIGTERM first when the lease is not renewed", async () => {
    const store = newStore()
    const run = lead(
      store,
      'trap "echo tidied; exit" TERM; echo runs; sleep 100 & wait',
      "--lease=3s",
      "--skip-if-held"
    )
    await run.prints(/runs/)
    using database = new DatabaseSync(store.slice("sqlite:".length), { timeout: 5000 })
    database.exec("BEGIN EXCLUSIVE")
    await run.prints(/tidied/)
    database.exec("ROLLBACK")
    assert.strictEqual(await run.code, 6)
  })

  it.concurrent("says once that it stopped the command, and starts it again after an outage", async () => {
    const store = newStore()
    const run = lead(store, "echo runs; exec sleep 100", "--lease=3s")
    await run.prints(/runs/)
    using database = new DatabaseSync(store.slice("sqlite:".length), { timeout: 60_000 })
    database.exec("BEGIN EXCLUSIVE")
    await run.prints(/was stopped/)
    // The command is stopped a little before leadership ends.
    await new Promise((resolve) => setTimeout(resolve, 1500))
    database.exec("ROLLBACK")
    const again = /runs\n([^]*?)runs\n/
    await run.prints(again)
    assert.lengthOf(again.exec(run.output())?.[1]?.match(/was stopped/g) ?? [], 1)
  })

  it("kills the group itself when the watchdog is killed", async () => {
    const run = lead(newStore(), `sleep 0.2; ${stubborn}`)
    const [watchdog, ...group] = await run.prints(runs)
    process.kill(watchdog, "SIGKILL")
    assert.strictEqual(await run.code, 1)
    assert.include(run.output(), "the watchdog has died")
    await until(() => !group.some(isRunning))
  })

  it("stops the command although the watchdog has been paused", async () => {
    const run = lead(newStore(), 'echo "runs $PPID"; exec sleep 100')
    const [watchdog] = await run.prints(/runs (\d+)\n/)
    process.kill(watchdog, "SIGSTOP")
    run.child.kill("SIGTERM")
    assert.strictEqual(await run.code, 143)
  })

  it.concurrent("--skip-if-held skips beside a living holder, and takes over from a dead one", async () => {
    const store = newStore()
    const holder = lead(store, stubborn, "--lease=3s")
    await holder.prints(runs)
    const skipped = lead(store, "echo ran", "--skip-if-held")
    assert.deepStrictEqual([await skipped.code, skipped.output()], [0, ""])
    holder.child.kill("SIGKILL")
    const successor = lead(store, "echo ran", "--skip-if-held")
    assert.deepStrictEqual([await successor.code, successor.output()], [0, "ran\n"])
  })

  it("--skip-if-held skips a job that ends before its first renewal; --listen says who leads", async () => {
    const store = newStore()
    const [port] = await freePorts(1)
    const holder = lead(store, "echo runs; read line", "--lease=1h", "--self=a")
    await holder.prints(/runs/)
    const skipped = lead(store, "echo ran", "--skip-if-held", `--listen=127.0.0.1:${port}`)
    await until(async () => (await leaderAt(port)) === '503 {"isLeader":false,"token":null,"leader":"a"}\n')
    holder.child.stdin.end("\n")
    assert.deepStrictEqual([await skipped.code, skipped.output()], [0, ""])
  })

  it("serves /leader without a command", async () => {
    const [port] = await freePorts(1)
    const sidecar = coterie(["--store", newStore(), "--self=a", `--listen=127.0.0.1:${port}`])
    await until(async () => /^200 \{"isLeader":true,"token":\d+,"leader":"a"\}\n$/.test(await leaderAt(port)))
    sidecar.child.kill("SIGTERM")
    assert.strictEqual(await sidecar.code, 0)
  })

  it("lets the command read a terminal, and passes Ctrl-C on", async () => {
    const script = `trap "echo interrupted; exit 9" INT; test -t 0 && echo asks; read line; echo "got $line"; while :; do sleep 0.1; done`
    const line = `exec ${process.execPath} ${program} lead --store ${newStore()} -- sh -c '${script}'`
    const terminal = start(["script", "-qec", line, "/dev/null"])
    await terminal.prints(/asks/)
    terminal.child.stdin.write("\u001Aword\n")
    await terminal.prints(/got word/)
    terminal.child.stdin.write("\u0003")
    await terminal.prints(/interrupted/)
    assert.strictEqual(await terminal.code, 9)
  })
})

const leaderAt = (port: number) =>
  httpAnswer(`http://127.0.0.1:${port}/leader`).then(({ body, status }) => `${status} ${body}`, String)
