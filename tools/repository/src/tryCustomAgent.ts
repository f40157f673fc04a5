/** Runs examples/custom-agent.ts as its first lines say, from the sources or from the packed packages. */
import assert from "node:assert/strict"

import { readPackage } from "./release/Packages.ts"
import { withDaemon } from "./withDaemon.ts"

/** Modules of locality, the planner and the engines' drivers, in a checkout or in a user's folder. */
const notChosen =
  /(packages|@coterie)\/(locality|rebalancer|election\/(src|dist)\/engines\/(rqlite|etcd))|\/engines\/\w+\/driver\/|node_modules\/(ioredis|@redis|@nats-io)\//

/** `program` are the arguments of Node that start the example. Throws unless it works, and loads only what it chose. */
export const tryCustomAgent = async (program: ReadonlyArray<string>): Promise<void> => {
  const modules = await withDaemon(program, { COTERIE_GREETER__WORD: "Ahoy" }, (command) => {
    assert.equal(command("greet", "Ann"), "Ahoy, Ann, from n1, which leads\n")
    assert.match(command("status"), /^agent +0\.3\.0, up .*\nmembers +1 alive\nleader +n1 .*\ngreetings +1 so far$/m)
    assert.equal(command("version"), "greeter v0.3.0\n")
    assert.match(command("members"), /n1 .*alive/)
    // Agents compare Coterie's version with each other, whatever their program's is.
    assert.ok(command("members", "--wide").includes(readPackage("node-agent").version))
  })
  assert.ok(
    modules.some((url) => /election\/(src|dist)\/Election\./.test(url)),
    "the list of modules lacks the election"
  )
  assert.deepEqual(
    modules.filter((url) => notChosen.test(url)),
    []
  )
}
