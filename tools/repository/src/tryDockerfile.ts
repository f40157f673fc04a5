/**
 * Does what deploy/Dockerfile says for its two images, each in an empty folder instead of a container. The stage that
 * packs is left out.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, globSync, mkdtempSync } from "node:fs"
import { basename, join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"

import { freePort } from "./freePort.ts"
import { read, root } from "./Sources.ts"
import { run } from "./UserFolder.ts"

/** What a stage leaves to its containers. */
interface Image {
  readonly folder: string
  readonly environment: Record<string, string>
  entryPoint: ReadonlyArray<string>
  command: ReadonlyArray<string>
}

/**
 * Builds and starts both images from the packed packages in the folder `packed`. Throws unless each answers, and ends
 * with 0 on SIGTERM.
 */
export const tryDockerfile = async (packed: string): Promise<void> => {
  const agent = build("agent", packed)
  const probes = await freePort()
  await serves(agent, agent.command, `http://127.0.0.1:${probes}/health/ready`, {
    COTERIE_CLUSTER: "image",
    COTERIE_NODE__STATE_FOLDER: join(agent.folder, "state"),
    COTERIE_API__OPS: "127.0.0.1:0",
    COTERIE_API__PROBES: `127.0.0.1:${probes}`,
    COTERIE_PEER__LISTEN: "127.0.0.1:0",
    COTERIE_DRAIN__READINESS_DELAY: "0s"
  })
  const port = await freePort()
  await serves(build("tenants", packed), [String(port)], `http://127.0.0.1:${port}/tenants/acme`)
}

const build = (stage: string, packed: string): Image => {
  const folder = mkdtempSync(join(packed, "image-"))
  const environment = { PATH: process.env["PATH"] ?? "" }
  const image: Image = { folder, environment, entryPoint: [], command: [] }
  const stages = read("deploy/Dockerfile")
    .replaceAll("/app", folder)
    .split(/^FROM /m)
  const [, ...lines] = stages.find((one) => one.includes(` AS ${stage}\n`))?.split("\n") ?? []
  for (const line of lines.filter((one) => /^[^#]/.test(one))) follow(line, image, packed)
  return image
}

const follow = (line: string, image: Image, packed: string): void => {
  const [instruction = "", ...words] = line.split(" ")
  const rest = words.join(" ")
  if (instruction === "RUN") run("sh", ["-ec", rest], image.folder)
  else if (instruction === "COPY") copy(words, image.folder, packed)
  else if (instruction === "ENTRYPOINT") image.entryPoint = JSON.parse(rest) as ReadonlyArray<string>
  else if (instruction === "CMD") image.command = JSON.parse(rest) as ReadonlyArray<string>
  else if (instruction === "ENV") {
    const [name = "", value = ""] = rest.split("=")
    image.environment[name] = value.replace("$PATH", image.environment["PATH"] ?? "")
  } else if (!["ARG", "USER"].includes(instruction) && line !== `WORKDIR ${image.folder}`)
    throw new Error(`deploy/Dockerfile: this trial does not know ${line}`)
}

const copy = (words: ReadonlyArray<string>, folder: string, packed: string): void => {
  const patterns = words.slice(0, -1).filter((word) => word !== "--from=packed")
  for (const pattern of patterns) {
    const files = globSync(pattern.startsWith("/packed/") ? join(packed, basename(pattern)) : join(root, pattern))
    if (files.length !== 1) throw new Error(`deploy/Dockerfile: ${pattern} matches ${files.length} files`)
    for (const file of files) cpSync(file, join(folder, basename(file)))
  }
}

const serves = async (
  { entryPoint: [program = "", ...words], environment, folder }: Image,
  command: ReadonlyArray<string>,
  url: string,
  variables: Readonly<Record<string, string>> = {}
): Promise<void> => {
  const env = { ...environment, ...variables }
  const child = spawn(program, [...words, ...command], {
    cwd: folder,
    env,
    timeout: 170_000,
    killSignal: "SIGKILL"
  })
  const ended = once(child, "close")
  const log = Promise.all([text(child.stdout), text(child.stderr)])
  let hasAnswered = false
  while (!hasAnswered && (child.exitCode ?? child.signalCode) === null) {
    await setTimeout(100)
    hasAnswered = await fetch(url).then(
      ({ ok }) => ok,
      () => false
    )
  }
  child.kill("SIGTERM")
  await ended
  if (!hasAnswered || child.exitCode !== 0)
    throw new Error(
      `${program} of deploy/Dockerfile ended with ${child.exitCode ?? child.signalCode}:\n${(await log).join("")}`
    )
}
