/** `lead`, `runShards` and custom agents where users deploy them: bundled into one file, and on Bun. */
import assert from "node:assert/strict"
import { copyFileSync, mkdtempSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { read } from "./Sources.ts"
import { run } from "./UserFolder.ts"
import { withDaemon } from "./withDaemon.ts"

/** No top-level `await`, which CommonJS lacks. The call crosses a socket, with a value that JSON cannot hold. */
const source = `
import { lead } from "@coterie/election/lead"
import { runShards } from "@coterie/rebalancer/runShards"

const main = async () => {
  console.log(await lead({ store: "sqlite:app.db" }, () => "leads"))
  const place = { name: "rooms", shards: 2, store: "sqlite:app.db", lease: "2 seconds", handOver: 500, logger: { debug() {}, info() {}, warn() {}, error: console.error } }
  const owner = await runShards({
    ...place,
    self: "owner",
    run: (_, { answer }) => answer(async ({ question }) => new Map([["got", question]]))
  })
  const caller = await runShards({ ...place, self: "caller" })
  await caller.ready()
  console.log((await caller.call("key", 7n)).get("got"))
  await caller.stop()
  await owner.stop()
  for (const store of ["postgres://127.0.0.1:1/app", "redis://127.0.0.1:1"])
    await lead({ store }, () => {}).catch(({ message }) => console.log(message))
}
main()`

const expected = /^leads\n7n\n.*npm install pg installs it\n.*npm install ioredis installs it\n$/

/** `folder` has the packages but neither `pg` nor `ioredis`. The bundles run where no package is installed. */
export const tryBundles = (folder: string, home: string, tools: { esbuild: string; bun: string }): void => {
  const program = join(folder, "rooms.js")
  writeFileSync(program, source)
  for (const [format, extension] of [
    ["esm", "mjs"],
    ["cjs", "cjs"]
  ]) {
    const empty = mkdtempSync(join(home, "bundle-"))
    const bundle = join(empty, `rooms.${extension}`)
    const flags = ["--bundle", "--platform=node", "--external:undici", "--log-level=warning"]
    assert.equal(
      run(tools.esbuild, [program, ...flags, `--format=${format}`, `--outfile=${bundle}`], folder).stderr,
      ""
    )
    assert.match(run(process.execPath, [bundle], empty).stdout, expected)
  }
  assert.match(run(tools.bun, ["--no-install", program], mkdtempSync(join(home, "bun-"))).stdout, expected)
}

/**
 * Bundles the example's agent, with all built-in features, by the manual's command. `folder` has the packages, and the
 * bundle runs without them.
 */
export const tryBundledAgent = async (folder: string, home: string, esbuild: string): Promise<void> => {
  const [recipe = ""] = /(?<=^esbuild )[^`]+/m.exec(read("docs/developers/project-setup.md")) ?? []
  const agent = read("examples/custom-agent.ts").replace("[members, greeter]", "[...builtInFeatures, greeter]")
  writeFileSync(join(folder, "main.ts"), `import { builtInFeatures } from "@coterie/node-agent/features"\n${agent}`)
  run("sh", ["-c", `"$0" ${recipe}`, esbuild], folder)
  const bundle = join(mkdtempSync(join(home, "bundle-")), "main.mjs")
  copyFileSync(join(folder, "main.mjs"), bundle)
  await withDaemon([bundle], { COTERIE_GREETER__WORD: "Ahoy" }, (command) => {
    assert.equal(command("greet", "Ann"), "Ahoy, Ann, from n1, which leads\n")
  })
}
