/** examples/custom-engine.ts: an engine from outside the packages, without consensus groups, is a full engine. */
import { readFile, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"

import { expect, it } from "vitest"

import type { CheckReport } from "../../src/features/check/CheckReport.ts"
import type { StoreReport } from "../../src/features/groups/responses.ts"
import type { StatusReport } from "../builtIn.ts"
import { configFile, eventually, freePorts, run, start } from "./AgentProcess.ts"
import { program } from "./program.ts"
import { awaitLogged } from "./reloading.ts"
import { sharedCache } from "./SqlConsole.ts"

const environment = { PROGRAM: join(dirname(program), "custom-engine.js"), ...sharedCache }
const coterie = (...words: ReadonlyArray<string>) => run([...words, "--timeout", "60s"], environment)

it(
  "a user's engine passes check, init, status, engine, the page's routes, SQL and decommission",
  { timeout: 300_000 },
  async () => {
    const [portA, portB, portC, ...peerPorts] = await freePorts(6)
    const a = `127.0.0.1:${portA}`
    const b = `127.0.0.1:${portB}`
    const c = `127.0.0.1:${portC}`
    start(["shelf", `a=${a}`, `b=${b}`, `c=${c}`], environment)
    start(["shelf", `c=${c}`, `a=${a}`, `b=${b}`], environment)
    const second = start(["shelf", `b=${b}`, `a=${a}`, `c=${c}`], environment)

    const checked = await eventually(
      () => coterie("check", a, "--json", "--without", "b"),
      ({ code }) => code === 0
    )
    expect(JSON.parse(checked.stdout) as CheckReport).toMatchObject({
      engine: "shelf",
      members: [{ name: "a", address: a }, { name: "b" }, { name: "c" }],
      losses: [{ name: "127.0.0.1", loses: ["shard all"] }],
      okToStop: { isOk: true, members: ["b"] }
    })
    expect((await coterie("check", a)).stdout).toMatch(/^a .* (leader|primary) +current/m)
    expect(await coterie("check", a, "--without=127.0.0.1")).toMatchObject({
      code: 4,
      stdout: expect.stringMatching(/stop a, b and c\n.*shard all would stop/)
    })
    expect(await coterie("check", a, "--without", "d")).toMatchObject({ code: 2, stdout: "" })

    const folder = dirname(await configFile(""))
    expect(await coterie("init", `shelf://${a}`, "--folder", folder)).toMatchObject({ code: 0, stderr: "" })
    const [url = ""] = await Promise.all(
      ["a", "b", "c"].map(async (id) => {
        const file = join(folder, `coterie-${id}.yaml`)
        const text = await readFile(file, "utf8")
        await writeFile(
          file,
          text.replaceAll(/:(7481|7491|7501)"/g, (_, port) => `:${peerPorts[(Number(port) - 7481) / 10]}"`)
        )
        const agent = start(["agent", "-c", file], {
          ...environment,
          COTERIE_API__OPS: "127.0.0.1:0",
          COTERIE_NODE__STATE_FOLDER: join(folder, "state"),
          COTERIE_NODE__ZONE: `zone-${id}`,
          COTERIE_DECOMMISSION__ENABLED: "true"
        })
        return String((await awaitLogged(agent, "agent.started"))[0]["api"])
      })
    )
    const get = (path: string) => fetch(url + path).then((response) => response.text())
    const status = async () => JSON.parse(await get("/v1/status")) as StatusReport
    const at = (...words: ReadonlyArray<string>) => coterie(...words, "--endpoint", url)
    await eventually(status, (report) => report.status === "ok" && report.election?.leader !== undefined)
    await eventually(
      () => at("engine"),
      ({ stdout }) => new RegExp(`^b +${b} +yes +replica of all +zone-b`, "m").test(stdout)
    )
    expect(await get("/ui")).toContain("page.js")
    expect((JSON.parse(await get("/v1/store")) as StoreReport).losses).toContainEqual({
      kind: "zone",
      name: "zone-a",
      members: ["a"],
      stops: [],
      loses: []
    })
    await eventually(
      () => at("decommission", "b", "--dry-run"),
      ({ code, stdout }) => code === 0 && stdout.includes("remove b from the list of a")
    )

    second.child.kill("SIGKILL")
    const { findings, problems } = await eventually(status, (report) => report.findings?.[0]?.cause === "refused")
    expect(findings?.[0]).toMatchObject({
      code: "member.silent",
      members: ["b"],
      remedy: "start b (if it exits, read its log), or if it is gone for good: coterie decommission b --dead"
    })
    expect(problems[0]).toContain("b does not answer")
    expect((await at("sql", "-c", "select code, cause from findings where level = 'problem'")).stdout).toMatch(
      /member\.silent\W+refused/
    )
    await eventually(
      () => get("/metrics"),
      (text) => /^coterie_engine_findings\{.*member\.silent.*\} 1$/m.test(text)
    )
    await eventually(
      () => get("/v1/events/recent"),
      (text) => text.includes("b does not answer")
    )

    await eventually(
      () => at("decommission", "b", "--dead"),
      ({ code }) => code === 0
    )
    await eventually(
      () => get("/v1/events/recent"),
      (text) => text.includes("over: b does not answer")
    )
  }
)

it("a user's rule is found by check, and has its page in explain", { timeout: 120_000 }, async () => {
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  start(["shelf", `a=${a}`, `b=${b}`], environment)
  start(["shelf", `b=${b}`], environment)

  const checked = await eventually(
    () => coterie("check", a),
    ({ stdout }) => stdout.includes("[shelf.unlisted]")
  )
  expect(checked.stdout).toMatch(/b does not list a \[shelf\.unlisted]\n.*restart it with the whole list/)
  expect(await run(["explain", "shelf.unlisted"], environment)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^shelf\.unlisted: problem\n[^]*A member does not know all other members\./)
  })
})

const read = (path: string) => readFile(join(import.meta.dirname, "../../../..", path), "utf8")

it("the guide shows the example's code as it is", async () => {
  const example = await read("examples/custom-engine.ts")
  const blocks = [...(await read("docs/developers/custom-engine.md")).matchAll(/^```typescript\n([^]*?)^```/gm)]
  expect(blocks).not.toHaveLength(0)
  for (const [, code] of blocks) expect(example).toContain(code)
})
