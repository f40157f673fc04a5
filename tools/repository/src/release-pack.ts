/**
 * Builds the commit that is checked out, and writes to `release` the packages' archives, the executable, the chart,
 * licences and checksums.
 */
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"

import { withAbsoluteLinks } from "./release/address.ts"
import { type Package, packageFolders, readPackage } from "./release/Packages.ts"
import { Refusal, runScript } from "./release/Refusal.ts"
import { completeRelease, releasableCommit, releaseFolder } from "./release/ReleaseFolder.ts"
import { runVisibly } from "./release/runVisibly.ts"
import { read, root } from "./Sources.ts"
import { run } from "./UserFolder.ts"

const output = releaseFolder(root)
const nodeLicense = join(dirname(process.execPath), "../LICENSE")

const findHelm = (): string => {
  const helm = ["helm", join(root, "tools/engines/.cache/bin/helm")].find(
    (program) => spawnSync(program, ["version"]).status === 0
  )
  if (helm === undefined)
    throw new Refusal("Packing the chart needs Helm. Put `helm` on PATH, or run `npm run engines:install`.")
  return helm
}

/** Copies a package to the staging folder, and gives its pages absolute links. */
const stagePackage = ({ address, folder }: Package, commit: string, staging: string): void => {
  const source = `packages/${folder}`
  const copy = join(staging, folder)
  const leftOut = new Set(["node_modules", "test"].map((name) => join(root, source, name)))
  cpSync(join(root, source), copy, { recursive: true, filter: (path) => !leftOut.has(path) })
  for (const page of globSync("*.md", { cwd: copy })) {
    const path = `${source}/${page}`
    writeFileSync(join(copy, page), withAbsoluteLinks({ path, text: read(path) }, address, commit))
  }
}

/** The compiler never removes the output of a source that is gone, and nx's cache would bring it back. */
const buildAnew = (): void => {
  for (const folder of packageFolders) rmSync(join(root, "packages", folder, "dist"), { recursive: true, force: true })
  runVisibly("npm", ["run", "build", "--", "--projects=packages/*", "--skip-nx-cache"])
}

const packExecutable = (staging: string): void => {
  runVisibly("npm", ["run", "build:executable", "--", join(staging, "executable")])
  const name = `coterie-${readPackage("node-agent").version}-linux-${process.arch}`
  cpSync(join(staging, "executable/coterie"), join(output, name))
  const notices = join(root, "packages/node-agent/dist/THIRD-PARTY-NOTICES.txt")
  for (const file of [join(root, "LICENSE"), notices]) cpSync(file, join(output, basename(file)))
  cpSync(nodeLicense, join(output, "NODE-LICENSE.txt"))
}

const packChart = (helm: string, staging: string): void => {
  const chart = join(staging, "chart")
  cpSync(join(root, "deploy/helm/coterie"), chart, { recursive: true })
  cpSync(join(root, "LICENSE"), join(chart, "LICENSE"))
  run(helm, ["package", chart], staging)
  // Under Helm's name, the pattern `coterie-*.tgz` would take it for one of the packages.
  const archive = `coterie-${readPackage("node-agent").version}.tgz`
  cpSync(join(staging, archive), join(output, `chart-${archive}`))
}

await runScript(() => {
  if (process.platform !== "linux") throw new Refusal("The executable can be built only on Linux.")
  if (!existsSync(nodeLicense))
    throw new Refusal(
      `The executable contains Node, but ${nodeLicense} is missing. Run \`npm ci\`, which installs Node.`
    )
  const helm = findHelm()
  const commit = releasableCommit(root)
  rmSync(output, { recursive: true, force: true })
  mkdirSync(output)
  buildAnew()
  const staging = mkdtempSync(join(tmpdir(), "coterie-pack-"))
  try {
    for (const folder of packageFolders) {
      stagePackage(readPackage(folder), commit, staging)
      run("npm", ["pack", "--silent", "--pack-destination", output], join(staging, folder))
    }
    packExecutable(staging)
    packChart(helm, staging)
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  if (releasableCommit(root) !== commit)
    throw new Refusal("Another commit was checked out during the build. Pack again.")
  completeRelease(output, commit)
  console.log(`${output} holds ${readdirSync(output).join(", ")}`)
})
