/** `coterie check` among an operator's tools: lists of addresses, variables, a configuration, recordings and monitoring. */
import { readFile } from "node:fs/promises"
import { type AddressInfo, connect, createServer, type Server } from "node:net"
import { dirname, join } from "node:path"
import { createServer as createSecureServer } from "node:tls"

import {
  EngineProcess,
  listens,
  locate,
  pollUntil,
  requireEngine,
  selfSigned,
  startEtcdCluster,
  startNatsCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"
import { expect, it, type TestContext } from "vitest"

import { agentConfig, configFile, eventually, freePorts, run, start, untilHung } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"

const lacks = (engine) => !requireEngine(engine, `check of ${engine}`).available
const long = { timeout: 200_000 }

const withEngines = <E>({ signal }: TestContext, story: Effect.Effect<void, E, Scope.Scope>) =>
  Effect.runPromise(Effect.scoped(story), { signal })

const check = (args: ReadonlyArray<string>, environment = {}) =>
  run(["check", "--timeout", "60s", ...args], environment)

/** An engine may be electing. */
const checkUntil = (code: number, args: ReadonlyArray<string>, environment = {}) =>
  eventually(
    () => check(args, environment),
    (ended) => ended.code === code
  )

const addressOf = ({ url }: { readonly url: string }) => url.replace(/^\w+:\/\//, "")

const listening = async (server: Server) => {
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve))
  lifetimeNow()(async () => server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Returns the address of a server without routes or JetStream. */
const startStandaloneNats = async (id: string) => {
  const [port] = await freePorts(1)
  const server = new EngineProcess({
    id,
    command: [locate("nats") ?? "false", "--addr=127.0.0.1", `--port=${port}`, `--name=${id}`],
    logPath: await configFile("")
  })
  server.start()
  lifetimeNow()(() => server.kill())
  await pollUntil(() => listens(port), { timeoutMillis: 30_000 })
  return `127.0.0.1:${port}`
}

it.skipIf(lacks("etcd"))("goes on at another member, records it, and tells a monitoring system", long, (context) =>
  withEngines(
    context,
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster()
      const [first, second, third] = nodes.map(addressOf)
      const file = join(dirname(yield* Effect.promise(() => configFile(""))), "recording.json")
      yield* nodes[2].kill
      const live = yield* Effect.promise(async () => {
        const hangs = await listening(createServer((socket) => socket.on("error", () => {})))
        const args = [`${third},${hangs}`, first, second]
        const found = await eventually(
          () => check([...args, "--save", file]),
          ({ stdout }) =>
            /^etcd at .*: degraded: n3 does not answer.*\n! n3 does not answer.*\[member\.silent\]\n {2}start n3/.test(
              stdout
            )
        )
        expect(found.code).toBe(4)
        expect(found.stdout.match(/(?<=^! the given address )\S+/gm)).toEqual([hangs])
        expect(found.stderr).toContain(`skipped: nothing listens at ${third}`)
        expect(found.stderr).toContain(`skipped: ${hangs} does not answer`)

        const watching = start(["check", first, "--watch=100ms", "--timeout", "60s"])
        await eventually(
          async () => watching.stdout(),
          (text) => text.split("etcd at ").length > 2
        )
        watching.child.kill("SIGINT")
        expect((await watching.ended).code).toBe(130)
        return found
      })
      yield* Effect.all([nodes[0].kill, nodes[1].kill])
      yield* Effect.promise(async () => {
        const from = (...args: ReadonlyArray<string>) => check(["--from", file, ...args])
        expect(await from()).toMatchObject({ code: 4, stdout: live.stdout })
        const muted = await from(
          "--ignore",
          "member.silent",
          "--ignore",
          "check.addressUnreachable",
          "--without",
          "n1",
          "--json"
        )
        expect(muted.code).toBe(4)
        expect(JSON.parse(muted.stdout)).toMatchObject({
          status: "ok",
          muted: [{ code: "check.addressUnreachable" }, { code: "member.silent", members: ["n3"] }],
          okToStop: { isOk: false }
        })
        expect(await from("--ignore", "member.silnet")).toMatchObject({ code: 2, stdout: "" })
        expect(await from("--format", "nagios")).toMatchObject({
          code: 1,
          stdout: expect.stringMatching(/^COTERIE WARNING/)
        })
        expect(await check([first, second, "--format", "nagios"])).toMatchObject({ code: 2, stderr: "" })
        expect(await check([first, "--format", "prometheus"])).toMatchObject({
          code: 0,
          stdout: expect.stringContaining(`coterie_check_up{target="${first}"} 0`)
        })
      })
    })
  )
)

it.skipIf(lacks("etcd"))(
  "takes etcd's address and certificates from etcdctl's variables, flags or a configuration",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const { certificate, key } = (yield* selfSigned).files
        const { nodes } = yield* startEtcdCluster({
          nodes: 1,
          tls: { certificate, key, verifyClient: true }
        })
        const url = nodes[0].clientUrl
        const variables = {
          ETCDCTL_ENDPOINTS: url,
          ETCDCTL_CACERT: certificate,
          ETCDCTL_CERT: certificate,
          ETCDCTL_KEY: key
        }
        yield* Effect.promise(async () => {
          expect((await checkUntil(0, [], variables)).stderr).toBe(
            "coterie: using the address from ETCDCTL_ENDPOINTS; TLS from ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY\n"
          )
          await checkUntil(0, [url, "--cacert", certificate, "--cert", certificate, "--key", key], {
            NATS_CA: "/nowhere"
          })
          const backend = { kind: "etcd", url, tls: { ca: certificate, cert: certificate, key } }
          const file = await configFile(
            `${agentConfig("n1")}\nbackend: ${JSON.stringify(backend)}\ndiagnosis: { ignore: [check.oneVoter] }\n`
          )
          expect(await checkUntil(0, ["-c", file], { ETCDCTL_CACERT: "/nowhere" })).toMatchObject({
            stdout: expect.stringContaining("1 finding muted"),
            stderr: `coterie: using the address and TLS from ${file}\n`
          })
          expect(await check([], { ...variables, NATS_URL: "nats://127.0.0.1:1" })).toMatchObject({
            code: 2,
            stderr: expect.stringContaining("ETCDCTL_ENDPOINTS and NATS_URL are set")
          })
        })
      })
    )
)

it.skipIf(lacks("nats"))(
  "sends no variable's login to a server that demands none, or is of another kind",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const { nodes } = yield* startNatsCluster()
        yield* Effect.promise(async () => {
          let sent = ""
          const proxy = await listening(
            createServer((socket) => {
              const server = connect(Number(new URL(nodes[0].url).port), "127.0.0.1")
              socket.on("data", (chunk) => (sent += String(chunk)))
              for (const [from, to] of [
                [socket, server],
                [server, socket]
              ])
                from.on("error", () => to.destroy()).pipe(to)
            })
          )
          const { stderr } = await eventually(
            () =>
              check([], {
                NATS_URL: `nats://u:s3cr3t@${proxy}`,
                REDISCLI_AUTH: "s3cr3t",
                ETCDCTL_USER: "u:s3cr3t"
              }),
            ({ stdout }) => stdout.startsWith("NATS at")
          )
          expect(stderr).toContain(`not using the credentials from NATS_URL, because ${proxy} did not demand any`)
          expect(sent).toContain("CONNECT")
          expect(sent + stderr).not.toContain("s3cr3t")
        })
      })
    )
)

it.skipIf(lacks("nats")).for(["n1", "n2"])(
  "two standalone NATS servers, called n1 and %s, are not ok in either order",
  long,
  async (name) => {
    const one = await startStandaloneNats("n1")
    const other = await startStandaloneNats(name)
    await checkUntil(0, [one, one.replace("127.0.0.1", "localhost")])
    for (const [first, second] of [
      [one, other],
      [other, one]
    ])
      expect(await check([first, second])).toMatchObject({
        code: 4,
        stdout: expect.stringContaining(`does not include ${second} [check.otherCluster]`)
      })
  }
)

it.skipIf(lacks("valkey"))(
  "sends REDISCLI_AUTH to a server that demands it, and records neither it nor a key",
  long,
  (context) =>
    withEngines(
      context,
      Effect.gen(function* () {
        const { command, primaries } = yield* startValkeyCluster({ password: "s3cr3t" })
        yield* command(primaries[0], "SET", "{b}s3cr3t", "s3cr3t")
        const address = addressOf(primaries[0])
        yield* Effect.promise(async () => {
          const file = await configFile("")
          const live = await eventually(
            () => check([address, "--save", file], { REDISCLI_AUTH: "s3cr3t" }),
            ({ stdout }) => stdout.includes("SLOTS")
          )
          expect(live.stderr).toContain("using the credentials from REDISCLI_AUTH")
          expect(await readFile(file, "utf8")).not.toContain("s3cr3t")
          expect(await check(["--from", file])).toMatchObject({ code: live.code, stdout: live.stdout })
          expect(await check([address], { REDISCLI_AUTH: "wrong" })).toMatchObject({
            code: 5,
            stderr: expect.stringMatching(/rejects the credentials.*\n.*from REDISCLI_AUTH/)
          })
        })
      })
    )
)

it("a server that completes the TLS handshake and then hangs is busy, not at a wrong port", (context) =>
  withEngines(
    context,
    Effect.flatMap(selfSigned, ({ certificate, files, key }) =>
      Effect.promise(async () => {
        const address = await listening(
          createSecureServer({ cert: certificate, key }, (socket) => socket.on("error", () => {}))
        )
        expect(await run(["check", address, "--cacert", files.certificate, ...untilHung])).toMatchObject({
          code: 3,
          stderr: expect.stringContaining("accepts TLS but does not answer in time")
        })
      })
    )
  ))

it("a reader that is slow gets all of a long output", async () => {
  const whole = await run(["config", "schema"])
  expect(whole.stdout.length).toBeGreaterThan(65_536)
  // The reader begins once the writer has written, and has had time to exit.
  const script = '"$@" | { dd bs=1 count=1 2>/dev/null; sleep 1; cat; }'
  const piped = await start(["config", "schema"], {}, lifetimeNow(), ["sh", "-c", script, "sh"]).ended
  expect(piped.stdout.length).toBe(whole.stdout.length)
})

it("a reader that has left does not turn a failure into a success", async () => {
  const [port] = await freePorts(1)
  const running = start(["check", `127.0.0.1:${port}`, "--format", "nagios"])
  running.child.stdout?.destroy()
  expect((await running.ended).code).toBe(2)
})

it("explain prints the page of an engine's rule, and refuses an unknown code", async () => {
  expect(await run(["explain", "etcd.noSpace"])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^etcd.noSpace: outage\n[^]*What to do\n/)
  })
  expect(await run(["explain", "etcd.nope"])).toMatchObject({ code: 2, stdout: "" })
})
