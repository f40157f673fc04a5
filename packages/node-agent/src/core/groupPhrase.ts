/** How sentences name a group. Operators of etcd and rqlite know its only group as the cluster. */

/** The name of the group when `url` names the only one. */
export const onlyGroup = "default"

/** Such as "group orders". Where "the cluster" would not fit the sentence, `whole` says what to call the only group. */
export const groupPhrase = (name: string, whole = "the cluster"): string =>
  name === onlyGroup ? whole : `group ${name}`
