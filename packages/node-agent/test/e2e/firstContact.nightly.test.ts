/** The README's way in, with real engines: check, init, start, advise, reload to act. */
import { readFile, stat, writeFile } from "node:fs/promises"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { dirname, join } from "node:path"

import {
  type EngineName,
  EngineProcess,
  locate,
  requireEngine,
  selfSigned,
  startEtcdCluster,
  startNatsCluster,
  startRedisSetup,
  startRqliteCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"
import { expect, it, type TestContext } from "vitest"

import type { CheckReport as AnyReport } from "../../src/features/check/CheckReport.ts"
import type { BalanceReport } from "../../src/features/rebalancer/responses.ts"
import { configFile, type Ended, eventually, freePorts, run, start, untilHung } from "./AgentProcess.ts"
import { createStream } from "./createStream.ts"
import { lifetimeNow } from "./lifetime.ts"
import { awaitLogged } from "./reloading.ts"

type CheckReport = AnyReport & { readonly plan?: BalanceReport }

const lacks = (engine: EngineName) => !requireEngine(engine, `first contact with ${engine}`).available

/** Runs a test whose engines stop with it, also when it times out. */
const withEngines = <E>({ signal }: TestContext, story: Effect.Effect<void, E, Scope.Scope>) =>
  Effect.runPromise(Effect.scoped(story), { signal })

const long = { timeout: 400_000 }

const patient = ["--timeout", "60s"]
const addressOf = ({ url }: { readonly url: string }) => url.replace(/^\w+:\/\//, "")

/** Checks until the report satisfies the condition: an engine may be electing, or slow to notice a death. */
const check = (args: ReadonlyArray<string>, holds: (report: CheckReport) => boolean) =>
  eventually(async () => {
    const { code, stderr, stdout } = await run(["check", "--json", ...patient, ...args])
    if (stdout === "" || stdout.includes("error/v1")) throw new Error(stderr)
    return { code, stdout, ...(JSON.parse(stdout) as CheckReport) }
  }, holds)

const isWhole = ({ groups, status }: CheckReport) =>
  status === "ok" &&
  groups.length > 0 &&
  groups.every(({ replicas }) => replicas.every(({ version }) => version !== undefined))

const expectSentence = async (args: ReadonlyArray<string>, code: number, sentence: string) => {
  const { stderr, ...rest } = await run(["check", ...(args.includes("--timeout") ? [] : patient), ...args])
  expect({ ...rest, lines: stderr.trimEnd().split("\n") }).toEqual({
    code,
    stdout: "",
    lines: [expect.stringContaining(sentence)]
  })
  expect(stderr).not.toContain("s3cr3t")
}

interface Agent {
  readonly id: string
  readonly url: string
  readonly edit: (change: (text: string) => string) => Promise<void>
  readonly coterie: (...words: ReadonlyArray<string>) => Promise<Ended>
  /** Waits until the answer of the route matches. */
  readonly shows: (path: string, pattern: RegExp) => Promise<string>
  readonly hangUp: () => void
}
type Agents = ReadonlyArray<Agent>

/** Runs `init`, and starts an agent from each file. The peers' ports are replaced by free ones. */
const initAndStart = async (args: ReadonlyArray<string>): Promise<{ agents: Agents; folder: string }> => {
  const folder = join(dirname(await configFile("")), "new folder")
  const { code, stderr, stdout } = await run(["init", "--json", "--folder", folder, ...patient, ...args])
  expect([code, stderr]).toEqual([0, ""])
  expect(stdout).not.toContain("s3cr3t")
  expect((await stat(join(folder, "coterie.keys"))).mode & 0o777).toBe(0o600)
  const written = (JSON.parse(stdout) as { agents: Array<{ id: string; file: string }> }).agents
  expect(written).toHaveLength(3)
  const ports = await freePorts(3)
  const agents = await Promise.all(
    written.map(async ({ file, id }) => {
      const edit = async (change: (text: string) => string) => writeFile(file, change(await readFile(file, "utf8")))
      await edit((text) =>
        text.replaceAll(/:(7481|7491|7501)"/g, (_, port) => `:${ports[(Number(port) - 7481) / 10]}"`)
      )
      const running = start(["agent", "-c", file], {
        COTERIE_API__OPS: "127.0.0.1:0",
        COTERIE_NODE__STATE_FOLDER: join(folder, "state")
      })
      const url = String((await awaitLogged(running, "agent.started"))[0]["api"])
      const get = (path: string) => fetch(url + path).then((response) => response.text())
      const coterie = (...words: ReadonlyArray<string>) => run([...words, "--endpoint", url, ...patient])
      const shows = (path: string, pattern: RegExp) =>
        eventually(
          () => get(path),
          (text) => pattern.test(text)
        )
      return { id, url, edit, coterie, shows, hangUp: () => running.child.kill("SIGHUP") }
    })
  )
  for (const { shows } of agents) await shows("/v1/status", /"status": ?"ok"/)
  return { agents, folder }
}

const setMode = async (agents: Agents, mode: string) => {
  for (const { edit, hangUp, shows } of agents) {
    await edit((text) => text.replaceAll(/mode: \w+/g, `mode: ${mode}`))
    hangUp()
    await shows("/v1/status", new RegExp(`"mode": ?"${mode}"`))
  }
}

/** On one machine no leader is badly placed, so a drain gives the agents something to advise. */
const adviseThenAct = async (agents: Agents, args: ReadonlyArray<string>) => {
  const [{ group, leader }] = (await check(args, isWhole)).groups
  const beside = agents.find(({ id }) => id === leader) ?? expect.fail(`no agent beside ${leader}`)
  await eventually(
    () => beside.coterie("drain", beside.id),
    ({ code }) => code === 0
  )
  await beside.edit((text) => `${text}  interval: 500ms\n  settle: 0s\n`)
  expect((await beside.coterie("reload")).stdout).toContain("locality.interval: 90s -> 500ms")
  await beside.shows(`/v1/explain/group?group=${group}`, /"advised"/)
  await setMode(agents, "act")
  await beside.shows("/v1/decisions", /"Transfer"/)
  await check(args, (report) => isWhole(report) && report.groups[0].leader !== leader)
}

it.skipIf(lacks("rqlite"))(
  "rqlite with TLS and a password; a new password and authority need no restart",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const own = yield* selfSigned
        const stranger = yield* selfSigned
        const users = [{ username: "admin", password: "s3cr3t@/#", perms: ["all"] }]
        const { nodes } = yield* startRqliteCluster({
          tls: { ...own.files, authority: own.files.certificate },
          users
        })
        const address = addressOf(nodes[0])
        const authority = yield* Effect.promise(() => configFile(own.certificate))
        const args = [`admin:s3cr3t@/#@${address}`, "--tls-ca", authority]
        yield* Effect.promise(async () => {
          await expectSentence([address], 5, "is not trusted")
          await expectSentence([address, "--tls-ca", authority], 5, "requires credentials")
          expect((await run(["check", ...patient, address, "--ca-file", authority])).stderr).toMatch(
            /--ca-file applies only to agents.*is not trusted/s
          )
          await expectSentence([`admin:s3cr3t@${address}`, "--tls-ca", authority], 5, "rejects the credentials")
          expect((await check(args, isWhole)).stdout).not.toContain("s3cr3t")
          const { agents, folder } = await initAndStart(args)
          await adviseThenAct(agents, args)

          const { coterie, shows }: Agent = agents[0]
          for (const [file, wrong, key, problem] of [
            [join(folder, "coterie.password"), "wrong", "backend.password", /rejects the credentials of agent/],
            [authority, stranger.certificate, "backend.tls.ca", /do not accept each other's certificate/]
          ] as const) {
            const right = await readFile(file)
            await writeFile(file, wrong)
            expect((await coterie("reload")).stdout).toContain(`${key}: changed`)
            await shows("/v1/status", problem)
            await writeFile(file, right)
            expect((await coterie("reload")).code).toBe(0)
            await shows("/v1/status", /"unreadable": ?0/)
          }
        })
        yield* Effect.all([nodes[1].kill, nodes[2].kill])
        yield* Effect.promise(async () => {
          expect((await check(args, ({ problems }) => problems.join().includes("no quorum"))).code).toBe(4)
          const { code, stderr } = await run(["init", "--folder", dirname(authority), ...patient, ...args])
          expect([code, stderr]).toEqual([3, expect.stringContaining("the address of 2 and 3 is unknown")])
        })
      })
    )
)

it.skipIf(lacks("etcd"))("etcd, also with a member that is down", long, (context) =>
  withEngines(
    context,
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster()
      const args = [nodes[0].url]
      yield* Effect.promise(async () => {
        await expectSentence([`redis://${addressOf(nodes[0])}`], 5, "is etcd, not Valkey or Redis")
        await expectSentence([`https://admin:s3cr3t@${addressOf(nodes[0])}`], 5, "does not offer TLS")
        const { agents } = await initAndStart(args)
        await expectSentence([agents[0].url], 5, "is a Coterie agent")
        await adviseThenAct(agents, args)
      })
      yield* nodes[2].kill
      const { unmeasured } = yield* Effect.promise(() =>
        check(args, ({ problems }) => problems.join().includes("n3 does not answer"))
      )
      expect(unmeasured[0]).toContain(`n3 could not be read at ${nodes[2].clientUrl}`)
    })
  )
)

it.skipIf(lacks("etcd")).for([
  ["names those that are missing", "127.0.77.1", /; nothing listens for n2 \(http:..127.0.77.2:\d+\): start/],
  ["says that it is not at its own peer URL", "127.0.77.3", /not even its own.*former addresses/]
] as const)("an etcd member that waits for its first quorum %s", long, async ([, listedHost, sentence]) => {
  const [port = 0, other = 0] = await freePorts(2)
  // Nothing else listens on these addresses, so the next port is free too.
  const client = `127.0.77.1:${port}`
  const peer = `http://${listedHost}:${port + 1}`
  const missing = `http://127.0.77.2:${other}`
  const folder = dirname(await configFile(""))
  const etcd = new EngineProcess({
    id: "n1",
    logPath: join(folder, "n1.log"),
    command: [
      locate("etcd") ?? "",
      "--name=n1",
      `--data-dir=${join(folder, "data")}`,
      ...["listen-client-urls", "advertise-client-urls"].map((flag) => `--${flag}=http://${client}`),
      `--listen-peer-urls=http://127.0.77.1:${port + 1}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=n1=${peer},n2=${missing}`
    ]
  })
  lifetimeNow()(() => etcd.kill())
  etcd.start()
  const { code, stderr } = await eventually(
    () => run(["check", client, ...untilHung]),
    (ended) => ended.stderr.includes("no quorum since its start")
  )
  expect([code, stderr]).toEqual([3, expect.stringMatching(sentence)])
})

it.skipIf(lacks("nats"))("NATS, also without a quorum", long, (context) =>
  withEngines(
    context,
    Effect.gen(function* () {
      const { nodes, systemUser } = yield* startNatsCluster()
      const args = [addressOf(nodes[0])]
      yield* Effect.promise(async () => {
        await expectSentence([`nats://nobody:s3cr3t@${args[0]}`], 5, "rejects the credentials")
        await expectSentence([`127.0.0.1:${nodes[0].ports["cluster"]}`], 5, `route port of NATS; try ${args[0]}`)
        await expectSentence([`127.0.0.1:${nodes[0].ports["monitor"]}`], 5, `monitoring port of NATS; try ${args[0]}`)
        await expectSentence(
          [`${systemUser.username}:${systemUser.password}@${args[0]}`],
          5,
          "this account has no JetStream"
        )
        await createStream(nodes[0].url, "ORDERS")
        const system = [
          "--system-username",
          systemUser.username,
          "--system-password-file",
          await configFile(systemUser.password)
        ]
        const { groups } = await check([...args, ...system], isWhole)
        expect(groups.map(({ group }) => group)).toEqual(["meta", "stream/ORDERS"])
        await adviseThenAct((await initAndStart(args)).agents, args)
      })
      yield* Effect.all([nodes[1].kill, nodes[2].kill])
      yield* Effect.promise(() => check(args, ({ problems }) => /no quorum|no meta leader/.test(problems.join())))
    })
  )
)

it.skipIf(lacks("nats"))("a NATS user with the right password is told which right it lacks", long, (context) =>
  withEngines(
    context,
    Effect.gen(function* () {
      const { nodes } = yield* startNatsCluster({
        extraConfiguration: `accounts {
          SYS { users: [{ user: sys, password: sys }] }
          APP { jetstream: enabled, users: [
            { user: app, password: app },
            { user: narrow, password: narrow, permissions: { publish: { deny: ["$JS.API.STREAM.INFO.*"] } } }
          ] }
        }`
      })
      yield* Effect.promise(async () => {
        await createStream(nodes[0].url, "ORDERS")
        const { code, stderr } = await run(["check", ...patient, `narrow:narrow@${addressOf(nodes[0])}`])
        expect(code).toBe(5)
        expect(stderr).toContain("accepts the credentials, but the user may not publish to $JS.API.STREAM.INFO.ORDERS")
      })
    })
  )
)

it.skipIf(lacks("valkey"))(
  "a Valkey Cluster, checked by a user who may only read; a new password needs no restart",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const rights =
          "+info +config|get +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats +cluster|getslotmigrations"
        const { command, primaries } = yield* startValkeyCluster({
          password: "s3cr3t",
          extraConfiguration: () => `user reader on >s3cr3t ${rights}\nuser agent on >s3cr3t +@all`
        })
        const address = addressOf(primaries[0])
        // These tags hash to slots of the first primary.
        for (const tag of ["b", "f", "j", "n", "s", "w"])
          yield* command(
            primaries[0],
            "MSET",
            ...Array.from({ length: 2000 }, (_, index) => [`{${tag}}${index}`, "1"]).flat()
          )
        const { agents, folder } = yield* Effect.promise(async () => {
          await expectSentence([`valkey://:no-s3cr3t@${address}`], 5, "rejects the credentials")
          const { plan, unmeasured } = await check([`reader:s3cr3t@${address}`], (report) => report.plan !== undefined)
          expect(plan?.balance.find(({ load }) => load === "keys")).toMatchObject({ before: 3 })
          expect(new Set(plan?.moves.map(({ from }) => from))).toEqual(new Set([address]))
          expect(unmeasured).toEqual([expect.stringContaining("cluster-slot-stats-enabled is off")])
          return initAndStart([`redis://agent:s3cr3t@${address}`])
        })
        for (const server of primaries) {
          yield* command(server, "ACL", "SETUSER", "agent", "resetpass", ">second")
          yield* command(server, "CLIENT", "KILL", "USER", "agent")
        }
        yield* Effect.promise(async () => {
          await agents[0].shows("/v1/status", /WRONGPASS/)
          await writeFile(join(folder, "coterie.password"), "second")
          for (const { coterie, edit } of agents) {
            await edit((text) => {
              expect(text).toContain("primaries:\n  mode: advise")
              return `${text}  interval: 1s\n`
            })
            expect((await coterie("reload")).stdout).toContain("backend.password: changed")
          }
          await agents[0].shows("/v1/balance", /"from"/)
        })
        const runThere = Effect.runPromiseWith(yield* Effect.context())
        const keysLeft = () => runThere(command(primaries[0], "DBSIZE"))
        expect(yield* Effect.promise(keysLeft)).toBe(12_000)
        yield* Effect.promise(async () => {
          await setMode(agents, "act")
          await eventually(keysLeft, (count) => Number(count) < 12_000)
          await setMode(agents, "advise")
        })
      })
    )
)

it.skipIf(lacks("redis"))(
  "Redis with Sentinel: a handover without agents, and the agents' way back to the best priority",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const setup = yield* startRedisSetup({ engine: "redis", topology: "sentinel" })
        for (const { command } of setup.sentinels) {
          yield* command("SENTINEL", "SET", "main", "down-after-milliseconds", "20000", "failover-timeout", "30000")
          yield* command("SENTINEL", "DEBUG", "INFO-PERIOD", "500")
        }
        const { primary, replicas } = yield* setup.settled("key")
        yield* primary.command("CONFIG", "SET", "replica-priority", "10")
        yield* replicas[0].command("CONFIG", "SET", "replica-priority", "20")
        const [preferred, second, third, entry] = [primary, ...replicas, setup.sentinels[0]].map(({ node }) =>
          addressOf(node)
        )
        yield* Effect.promise(async () => {
          await check([second], ({ status }) => status === "ok")
          await eventually(
            () => run(["leader", "main", "--transfer", third, "--engine", entry, ...patient]),
            ({ stderr }) => stderr.includes(`would promote ${second}`)
          )
          await eventually(
            () => run(["leader", "main", "--transfer", second, "--engine", entry, ...patient]),
            ({ code }) => code === 0
          )

          const { agents } = await initAndStart([entry, "--allow-replace"])
          const [{ coterie, shows }] = agents
          await shows("/v1/status", new RegExp(`${preferred} has a better priority.*primaries.mode is advise`))
          expect((await coterie("leader", "main", "--transfer", third)).stderr).toContain(`would promote ${preferred}`)
          const removal = await coterie("decommission", third)
          expect(removal.stdout + removal.stderr).toContain("neither replaces nor removes")
          await shows("/metrics", /engine_findings\{.*host.singlePointOfFailure/)
          for (const { edit, hangUp } of agents) {
            await edit((text) => text.replace("mode: advise", "cooldown: 1s\n  mode: act"))
            hangUp()
          }
          await eventually(
            () => coterie("history", "main"),
            ({ stdout }) => stdout.includes(`${preferred} has a better priority`)
          )
          expect((await coterie("leader", "main")).stdout).toContain(preferred)
          expect((await coterie("why", "group", "main")).stdout).toContain(`${preferred} is the primary of main`)
          await eventually(
            () => coterie("engine"),
            ({ stdout }) =>
              new RegExp(`${preferred} +yes +primary of main`).test(stdout) &&
              new RegExp(`${second} +yes +replica of main`).test(stdout)
          )
        })
      })
    )
)

it.skipIf(lacks("redis"))("Sentinels with a password of their own: each refusal names its flags", long, (context) =>
  withEngines(
    context,
    Effect.gen(function* () {
      const setup = yield* startRedisSetup({ engine: "redis", topology: "sentinel" })
      const { primary, replicas } = yield* setup.settled("key")
      for (const { command } of [primary, ...replicas]) yield* command("ACL", "SETUSER", "default", ">servers")
      for (const { command } of setup.sentinels) yield* command("ACL", "SETUSER", "default", ">sentinels")
      const entry = addressOf(setup.sentinels[0].node)
      yield* Effect.promise(async () => {
        for (const password of ["servers", "sentinels"]) {
          const { stderr, stdout } = await run(["check", ...patient, `:${password}@${entry}`])
          expect.soft(stdout + stderr).toContain("--system-password-file")
          expect.soft(stdout + stderr).not.toContain("the same password")
        }
      })
    })
  )
)

for (const [engine, scheme, flags, code, sentence] of [
  ["valkey", "valkey", ["--save", "", "--bind", "127.0.0.1", "--port"], 0, "is a single server"],
  ["nats", "nats", ["--addr", "127.0.0.1", "--port"], 0, "no server runs JetStream"]
] as const)
  it.skipIf(lacks(engine))(`a single ${engine} server gets one sentence`, long, (context) =>
    withEngines(
      context,
      Effect.promise(async () => {
        const [port] = await freePorts(1)
        const logPath = await configFile("")
        const server = new EngineProcess({
          id: engine,
          command: [locate(engine) ?? "", ...flags, String(port)],
          logPath,
          directory: dirname(logPath)
        })
        server.start()
        lifetimeNow()(() => server.kill())
        await eventually(
          () => readFile(logPath, "utf8"),
          (log) => /ready/i.test(log)
        )
        const checked = await run(["check", ...patient, `${scheme}://127.0.0.1:${port}`])
        expect(checked.stdout + checked.stderr).toContain(sentence)
        expect(checked.code).toBe(code)
      })
    )
  )

it("a closed port, a server that hangs and a server of another kind get one sentence each, and no password", async () => {
  let received = ""
  const listen = async (greet: (socket: Socket) => void) => {
    const server = createServer((socket) =>
      greet(socket.on("error", () => {}).on("data", (chunk) => (received += String(chunk))))
    )
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve))
    lifetimeNow()(async () => server.close())
    return `u:s3cr3t@127.0.0.1:${(server.address() as AddressInfo).port}`
  }
  const [closed] = await freePorts(1)
  const silent = await listen(() => {})
  const ssh = await listen((socket) => socket.end("SSH-2.0-OpenSSH_9.2\r\n"))
  await Promise.all([
    expectSentence(
      [`u:s3cr3t@127.0.0.1:${closed}`],
      3,
      "if the server has stopped, read its log, and check another member"
    ),
    expectSentence(
      [silent, ...untilHung],
      3,
      "does not answer; its process hangs, is out of file descriptors, is busy for longer than --timeout, or waits for a quorum, as etcd does after a start; read its log, and try another member; if none answers, check their peer ports and peer certificates"
    ),
    expectSentence([ssh], 5, "is not a client port of")
  ])
  expect(received).not.toMatch(/s3cr3t|authorization/i)
})
