/** The packages that are published, and the names of what a release makes of them. */
import { read } from "../Sources.ts"

/** Their folders in `packages`, each after those that it depends on. */
export const packageFolders = ["membership", "election", "locality", "rebalancer", "node-agent"] as const

/** What the release scripts need to know of a package. */
export interface Package {
  readonly folder: string
  readonly name: string
  readonly version: string
  /** `repository.url` of its manifest. */
  readonly address: string
  /** Its git tag, which is also the name by which npm knows this version. */
  readonly tag: string
  /** The file that `npm pack` writes. */
  readonly archive: string
}

/** Reads the manifest in this folder of `packages`. */
export const readPackage = (folder: string): Package => {
  const { name, repository, version } = JSON.parse(read(`packages/${folder}/package.json`)) as {
    name: string
    version: string
    repository: { url: string }
  }
  const archive = `coterie-${folder}-${version}.tgz`
  return { folder, name, version, address: repository.url, tag: `${name}@${version}`, archive }
}
