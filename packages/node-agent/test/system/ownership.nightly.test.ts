/** What a run as root leaves for the service's user. */
import { spawn, spawnSync } from "node:child_process"
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"

import { assert, it, onTestFinished } from "vitest"

import { bootId } from "../../src/features/processHost/processes.ts"
import { forTest } from "../features/processHost/machine.ts"
import { temporaryFolder } from "../temporaryFolder.ts"

it("root warns, the service names the owner, and a hidden process of root counts as running", async ({ skip }) => {
  const hidden = ["--mount", "sh", "-ec", 'mount -t proc -o hidepid=2 proc /proc; exec "$@"', "sh"]
  skip(spawnSync("unshare", [...hidden, "true"]).status !== 0, "needs root, to mount /proc and change the user")
  const folder: string = await forTest(temporaryFolder)
  const state = `${folder}/test/n1`
  const file = `${folder}/test/n1/promise.json`
  mkdirSync(state, { recursive: true })
  for (const path of [folder, `${folder}/test`, state]) chownSync(path, 5000, 5000)
  writeFileSync(file, "{}", { mode: 0o600 })
  const replica = spawn("sleep", ["120"], { detached: true, stdio: "ignore" })
  onTestFinished(() => void replica.kill())
  const startTime = readFileSync(`/proc/${replica.pid}/stat`, "utf8").split(" ")[21]
  const id = JSON.stringify({ pid: replica.pid, birth: `${bootId()}/${startTime}` })

  const program = [process.execPath, `${process.env.COTERIE_PROGRAMS}/otherUser.js`, folder, file, id]
  const said = spawnSync("unshare", [...hidden, ...program], { encoding: "utf8" }).output.join("")
  const owner = `${file} belongs to root, and the agent runs as user 5000`
  assert.include(said, `the agent runs as root, but ${state} belongs to user 5000`)
  assert.include(said, `node.stateFolder: ${owner}; run chown -R 5000 ${state}\n`)
  assert.include(said, `cannot read it: permission denied: ${owner}`)
  assert.include(said, `alive: true\nprocess ${replica.pid} belongs to another user`)
  assert.notInclude(said, "damaged")
})
