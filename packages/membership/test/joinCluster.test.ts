import { randomBytes, randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer } from "node:net"

import { freePorts } from "@coterie/tools-engines"
import { describe, it } from "vitest"

import { joinCluster, MemberRefused } from "../src/joinCluster.ts"

const newKey = () => randomBytes(32).toString("base64")
const keys = [newKey()]
const patiently = { timeout: 60_000 }

const joiner =
  (onTestFinished) =>
  async (self, more = {}) => {
    const member = await joinCluster({ cluster: "test", self, keys, port: 0, ...more })
    onTestFinished(() => member.stop())
    return member
  }

const states = (member) => member.members().map(({ id, state }) => `${id} ${state}`)

describe.concurrent("joinCluster", () => {
  it("knows the members when it resolves, and reports joins, labels and departures until it stops", async ({
    expect,
    onTestFinished
  }) => {
    const join = joiner(onTestFinished)
    const a = await join("a", { labels: { zone: "east" } })
    // The loop begins later, and must miss nothing.
    const changes = a.changes()
    const b = await join("b", { seeds: [a.address] })
    expect(b.members()[0]).toEqual({ id: "a", address: a.address, state: "alive", labels: { zone: "east" } })
    await expect.poll(() => states(a), patiently).toEqual(["a alive", "b alive"])
    await b.setLabels({ role: "cache" })
    await expect.poll(() => a.members()[1].labels, patiently).toEqual({ role: "cache" })
    await b.stop()
    await expect.poll(() => states(a), patiently).toEqual(["a alive", "b left"])
    await a.stop()

    const ofB = (await Array.fromAsync(changes)).filter(({ member }) => member.id === "b")
    expect(ofB[0].kind).toBe("joined")
    expect(ofB.some(({ kind, member }) => kind === "updated" && member.labels.role === "cache")).toBe(true)
    expect(ofB.at(-1).kind).toBe("left")
    expect(await Array.fromAsync(a.changes())).toEqual([])
    await expect(a.setLabels({})).rejects.toThrow("this member has stopped")
  })

  it.for([
    ["another key", { keys: [newKey()] }, "refused", "the same keys"],
    ["no key", { keys: undefined, plaintext: true }, "refused", "set keys on all members"],
    ["another cluster's name", { cluster: "other" }, "refused", "the same cluster name"],
    ["the id of a live member", { self: "a" }, "name_conflict", "its own self"]
  ])(
    "rejects a process with %s, and frees its port",
    async ([, options, reason, remedy], { expect, onTestFinished }) => {
      const join = joiner(onTestFinished)
      const a = await join("a")
      const [port] = await freePorts(1)
      const error = await join("b", { seeds: [a.address], port, ...options }).catch((thrown) => thrown)
      expect(error).toBeInstanceOf(MemberRefused)
      expect(error.reason).toBe(reason)
      expect(error.message).toContain(remedy)
      expect(states(a)).toEqual(["a alive"])
      await join("c", { port })
    }
  )

  it("starts alone while its seed is down, and joins it later", async ({ expect, onTestFinished }) => {
    const join = joiner(onTestFinished)
    const [port] = await freePorts(1)
    const b = await join("b", { seeds: [`127.0.0.1:${port}`] })
    expect(states(b)).toEqual(["b alive"])
    await join("a", { port })
    await expect.poll(() => states(b), patiently).toEqual(["a alive", "b alive"])
  })

  it("throws in its loops when a seed that starts later refuses it", async ({ expect, onTestFinished }) => {
    const join = joiner(onTestFinished)
    const [port] = await freePorts(1)
    const b = await join("b", { seeds: [`127.0.0.1:${port}`] })
    const changes = b.changes()
    await join("a", { port, keys: [newKey()] })
    await expect(Array.fromAsync(changes)).rejects.toBeInstanceOf(MemberRefused)
    expect(() => b.members()).toThrow(MemberRefused)
  })

  it("starts when its only seed is its own host name", async ({ expect, onTestFinished }) => {
    const [port] = await freePorts(1)
    const a = await joiner(onTestFinished)("a", { port, seeds: [`localhost:${port}`] })
    expect(states(a)).toEqual(["a alive"])
  })

  it("starts alone when its seed is stopping, even if another seed is foreign", async ({ expect, onTestFinished }) => {
    const join = joiner(onTestFinished)
    const a = await join("a")
    const foreign = await join("x", { cluster: "other" })
    const old = await join("old", { seeds: [a.address] })
    void old.stop()
    expect(states(await join("b", { seeds: [foreign.address, old.address] }))).toEqual(["b alive"])
  })

  it("logs a foreign seed's refusal while its other seed is down, and joins that one later", async ({
    expect,
    onTestFinished
  }) => {
    const join = joiner(onTestFinished)
    const foreign = await join("x", { cluster: "other" })
    const [port] = await freePorts(1)
    const errors = []
    const logger = { info: () => {}, warn: () => {}, error: (_, message) => errors.push(message) }
    const b = await join("b", { seeds: [foreign.address, `127.0.0.1:${port}`], logger })
    await join("a", { port })
    await expect.poll(() => states(b), patiently).toEqual(["a alive", "b alive"])
    expect(errors).toEqual([expect.stringContaining("the same cluster name")])
  })

  it.for(["127.0.0.1", "localhost"])(
    "rejects when all seeds but itself, as %s, refuse it",
    async (host, { expect, onTestFinished }) => {
      const join = joiner(onTestFinished)
      const foreign = await join("x", { cluster: "other" })
      const [port] = await freePorts(1)
      await expect(join("b", { port, seeds: [`${host}:${port}`, foreign.address] })).rejects.toThrow(MemberRefused)
    }
  )

  it("settles when one seed is foreign, one hangs, and a member joins it meanwhile", async ({
    expect,
    onTestFinished
  }) => {
    const join = joiner(onTestFinished)
    const foreign = await join("x", { cluster: "other" })
    const [port, hangingPort] = await freePorts(2)
    const hanging = createServer().listen(hangingPort, "127.0.0.1")
    onTestFinished(() => void hanging.close())
    const joining = join("a", { port, seeds: [foreign.address, `127.0.0.1:${hangingPort}`] })
    const [socket] = await once(hanging, "connection")
    await join("b", { seeds: [`127.0.0.1:${port}`] })
    // The push that announces b has arrived once a third member learns of b through a.
    await expect
      .poll(async () => states(await join(randomUUID(), { seeds: [`127.0.0.1:${port}`] })), patiently)
      .toContain("b alive")
    socket.destroy()
    expect(states(await joining)).toContain("b alive")
  })

  it("starts when its seed is itself under another address", async ({ expect, onTestFinished }) => {
    const [port] = await freePorts(1)
    const options = { port, advertise: `127.0.0.2:${port}`, seeds: [`127.0.0.1:${port}`] }
    expect(states(await joiner(onTestFinished)("a", options))).toEqual(["a alive"])
  })

  it("takes localhost as its host, and a key with a newline", async ({ expect, onTestFinished }) => {
    const join = joiner(onTestFinished)
    const a = await join("a", { host: "localhost", keys: [`${keys[0]}\n`] })
    expect(states(await join("b", { seeds: [a.address] }))).toEqual(["a alive", "b alive"])
  })

  it.for(["127.0.0.1", "http://127.0.0.1:7946", "127.0.0.1:1,127.0.0.1:2", "a,b:7946", "127.0.0.1:70000", "srv:", ""])(
    "warns of the seed %j, and rejects if it is the only one",
    async (seed, { expect, onTestFinished }) => {
      const join = joiner(onTestFinished)
      const problem = `the seed "${seed}" is malformed; write each seed as 10.0.0.7:7946`
      await expect(join("b", { seeds: [seed] })).rejects.toThrow(problem)
      const warnings = []
      const logger = { info: () => {}, warn: (_, message) => warnings.push(message), error: () => {} }
      const b = await join("b", { seeds: [seed, (await join("a")).address], logger })
      expect(states(b)).toEqual(["a alive", "b alive"])
      expect(warnings[0]).toContain(problem)
    }
  )

  it("passes its log lines to the logger", async ({ expect, onTestFinished }) => {
    const join = joiner(onTestFinished)
    const lines = []
    const log = (fields, message) => lines.push([fields, message])
    const logger = { info: log, warn: log, error: log }
    const a = await join("a")
    await join("b", { seeds: [a.address], logger })
    await expect
      .poll(() => lines, patiently)
      .toContainEqual([expect.objectContaining({ member: "a", to: "alive" }), "member changed"])
  })

  it.for([
    [{ keys: undefined }, /keys are needed/],
    [{ keys: "c2VjcmV0" }, /^joinCluster: keys must be an array of strings(?!.*c2VjcmV0)/],
    [{ keys: [undefined] }, /keys must be an array of strings/],
    [{ keys: ["c2VjcmV0"] }, /32/],
    [{ seed: ["127.0.0.1:1"] }, /seed is not an option; .*Did you mean seeds/],
    [{ port: "7946" }, /^joinCluster: port /],
    [{ labels: { port: 80 } }, /labels/],
    [{ host: "0.0.0.0" }, /set advertise/]
  ])("says what is wrong with %j", ([options, message], { expect, onTestFinished }) =>
    expect(joiner(onTestFinished)("a", options)).rejects.toThrow(message)
  )
})
