/** Reloads of a real agent without an engine. */
import { mkdir, rename, rm, symlink, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"

import { describe, expect, it } from "vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { StatusReport } from "../builtIn.ts"
import { agentConfig, configFile, eventually, freePorts, run, start, startAgent } from "./AgentProcess.ts"
import { awaitLogged, fileOf, reload } from "./reloading.ts"

const config = (more = "", readinessDelay = "0s") =>
  agentConfig("n1", `election: { strategy: none }\ndrain: { readinessDelay: ${readinessDelay} }\n${more}`)

describe("a reload", () => {
  it("by coterie reload names what changed, is audited, and leaves the environment's values in force", async () => {
    const agent = await startAgent(config(), { COTERIE_LOCALITY__COOLDOWN: "1m" })
    await writeFile(fileOf(agent), config("locality: { mode: act, cooldown: 2m, minGain: 20ms }"))
    const { code, stdout } = await run(["reload", "--endpoint", agent.url, "--reason", "go live"])
    expect([code, stdout]).toEqual([
      0,
      "n1 reloaded its configuration\n  locality.mode: advise -> act\n  locality.minGain: 5ms -> 20ms\n"
    ])
    expect(await awaitLogged(agent, "audit")).toMatchObject([{ change: "POST /v1/reload", reason: "go live" }])

    await writeFile(fileOf(agent), config("locality: { mode: advise, minGain: 20ms }", "1s"))
    const refused = await run(["reload", "--endpoint", agent.url])
    expect(refused.code).toBe(5)
    expect(refused.stderr).toContain("drain.readinessDelay cannot change while the agent runs: restart it")

    // The refused reload has not applied its other change.
    await writeFile(fileOf(agent), config("locality: { mode: advise, minGain: 20ms }"))
    const both = await Promise.all([reload(agent), reload(agent)])
    expect(both.flatMap(({ changes }) => changes)).toEqual([{ key: "locality.mode", from: "act", to: "advise" }])
  })

  it("of a wrong file changes nothing, and shows in the status, the log, the events and a metric", async () => {
    const agent = await startAgent(config())
    const metric = async () => /^coterie_config_last_reload_successful\S* (\d)/m.exec(await agent.text("/metrics"))?.[1]
    expect(await metric()).toBe("1")
    for (const [text, problem] of [
      ["", "cluster: is required"],
      [config("locality: { mode: a"), "coterie.yaml:"],
      [undefined, "there is no such file"]
    ]) {
      await (text === undefined ? rm(fileOf(agent)) : writeFile(fileOf(agent), text))
      expect(await reload(agent)).toMatchObject({
        status: 409,
        reason: "invalid",
        detail: expect.stringContaining(problem)
      })
    }
    await writeFile(fileOf(agent), config("locality: { mode: akt }"))
    const { code, stderr } = await run(["reload", "--endpoint", agent.url])
    expect(code).toBe(9)
    expect(stderr).toMatch(/coterie\.yaml:\d+:\d+.*locality\.mode/)
    const started = await eventually(
      () => agent.read(StatusReport, "/v1/status"),
      ({ status }) => status !== "starting"
    )
    expect(started).toMatchObject({
      status: "degraded",
      problems: [expect.stringMatching(/^the last reload of agent n1 failed.*locality\.mode/)]
    })
    expect(await metric()).toBe("0")
    expect(await agent.text("/v1/events/recent")).toContain("ReloadFailed")
    expect((await awaitLogged(agent, "config.reload_failed"))[0].level).toBe("error")

    await writeFile(fileOf(agent), config())
    expect((await reload(agent)).changes).toEqual([])
    expect([await metric(), (await agent.read(StatusReport, "/v1/status")).problems]).toEqual(["1", []])
  })

  it("on SIGHUP follows a ConfigMap's swapped link, changes the log level, and does not disturb a stop; SIGUSR1 does nothing", async () => {
    const folder = dirname(await configFile(""))
    const publish = async (version: string, text: string) => {
      await mkdir(join(folder, version))
      await writeFile(join(folder, version, "agent.yaml"), text)
      await symlink(version, join(folder, "..next"))
      await rename(join(folder, "..next"), join(folder, "..data"))
    }
    await publish("v1", config("telemetry: { log: { level: info } }", "500ms"))
    await symlink("..data/agent.yaml", join(folder, "agent.yaml"))
    const agent = start(["agent", "-c", join(folder, "agent.yaml")])
    const [{ api }] = await awaitLogged(agent, "agent.started")
    const causeDebugLine = () =>
      fetch(`${String(api)}/v1/reload`, { method: "POST", headers: { origin: "http://page.test" } })
    expect((await causeDebugLine()).status).toBe(403)

    await publish("v2", config("telemetry: { log: { level: debug } }", "500ms"))
    await rm(join(folder, "v1"), { recursive: true })
    agent.child.kill("SIGUSR1")
    agent.child.kill("SIGHUP")
    expect((await awaitLogged(agent, "config.reloaded"))[0].changes).toEqual(["telemetry.log.level: info -> debug"])
    expect(agent.stderr()).not.toContain("a request was refused")
    await causeDebugLine()
    await eventually(
      async () => agent.stderr(),
      (log) => log.includes("a request was refused")
    )

    agent.child.kill("SIGTERM")
    await awaitLogged(agent, "agent.stopping")
    agent.child.kill("SIGHUP")
    expect((await agent.ended).code).toBe(0)
    expect(agent.stderr()).not.toMatch(/debugger|inspector/i)
  })

  it("notices a secret's file alone, refuses an empty one, and is not blocked by rotated cluster keys", async () => {
    const [secret, keys] = await Promise.all([configFile("first\n"), configFile(newSwimKey())])
    const agent = await startAgent(
      config(`membership: { mode: swim, keys_file: "${keys}" }
backend: { kind: rqlite, url: "http://127.0.0.1:${(await freePorts(1))[0]}", username: u, password_file: "${secret}" }`)
    )
    await writeFile(secret, "")
    expect((await reload(agent)).problems).toEqual([`backend.password_file: ${secret} is empty`])
    await writeFile(secret, "second\n")
    await writeFile(keys, newSwimKey())
    expect(await reload(agent)).toMatchObject({
      changes: [{ key: "backend.password", from: "***", to: "***" }],
      notes: [expect.stringContaining("membership.keys_file")]
    })
    await awaitLogged(agent, "config.reloaded")
    expect(agent.stderr()).not.toContain("second")
  })
})
