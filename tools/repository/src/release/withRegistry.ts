/** Verdaccio on loopback. It knows only `@coterie` and has no uplink, so it passes nothing on. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"

import { freePort } from "../freePort.ts"

/** Where a registry keeps its packages from one start to the next, and the packages that it refuses to publish. */
export interface RegistryOptions {
  readonly verdaccio: string
  readonly folder: string
  readonly refused?: ReadonlyArray<string>
}

/** Runs a registry while `use` runs, and gives `use` its URL. */
export const withRegistry = async (
  { folder, refused = [], verdaccio }: RegistryOptions,
  use: (registry: string) => void
): Promise<void> => {
  const listen = `127.0.0.1:${await freePort()}`
  const config = {
    listen,
    storage: join(folder, "storage"),
    max_body_size: "100mb",
    web: { enable: false },
    log: { type: "stdout", level: "error" },
    packages: {
      ...Object.fromEntries(refused.map((name) => [name, { access: "$all", publish: "nobody" }])),
      "@coterie/*": { access: "$all", publish: "$all" }
    }
  }
  const file = join(folder, "verdaccio.yaml")
  writeFileSync(file, JSON.stringify(config))
  const child = spawn(process.execPath, ["--no-warnings", verdaccio, "--config", file], {
    env: {},
    stdio: ["ignore", 1, 2]
  })
  const ended = once(child, "exit")
  try {
    const deadline = performance.now() + 60_000
    while (!(await answers(`http://${listen}/-/ping`))) {
      if (child.exitCode !== null || performance.now() > deadline) throw new Error("Verdaccio did not start")
      await setTimeout(100)
    }
    use(`http://${listen}/`)
  } finally {
    child.kill("SIGKILL")
    await ended
  }
}

const answers = (url: string): Promise<boolean> =>
  fetch(url).then(
    ({ ok }) => ok,
    () => false
  )
