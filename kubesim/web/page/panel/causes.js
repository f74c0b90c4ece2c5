// @ts-check
// Follows the causes of a narration line for one of its objects. A line can merge the changes of several workloads.

/** @import { Run } from "../details/run.js" */
/** @import { Change } from "../details/types.js" */

const LINE_SECONDS = 0.5; // A line merges the changes of this period.

export class Causes {
  #run;
  /** @type {Map<string, any>} The last version of each object, by its key. */ #objects = new Map();
  /** @type {Map<string, string>} */ #keysByUid = new Map();

  /** @param {Run} run */
  constructor(run) {
    this.#run = run;
    for (const { key, object, old } of run.changes) {
      const version = object ?? old;
      this.#objects.set(key, version);
      if (version?.metadata?.uid) this.#keysByUid.set(version.metadata.uid, key);
    }
  }

  /** The lines that led to a line's change of the object `key`, the nearest first. @param {any} line @param {string} key @returns {any[]} */
  of(line, key) {
    const run = this.#run;
    const own = line.objects.length > 1 && line.objects.includes(key) ? this.#partOf(line, key) : line;
    const writes = [...own.reasons].flatMap((revision) => run.writeOf(revision, line.t) ?? []);
    const beat = run.causeOf(own);
    if (!beat) return this.#throughStatus(line, writes.at(-1));
    const written = writes.filter((write) => run.beatOf.get(write) === beat).map((write) => write.key);
    const objects = beat.lines.flatMap((each) => each.objects);
    const subjects = written.length ? written : [key];
    const next = this.#closest(this.#closest(objects, subjects), [key]).at(-1);
    const cause = beat.lines.find((each) => each.objects.includes(next)) ?? beat.line;
    return [cause, ...this.of(cause, next ?? key)];
  }

  /** An owner's status update has no line. Its cause is the simultaneous change of an object that it owns. @param {any} line @param {Change | undefined} write */
  #throughStatus(line, write) {
    if (!write) return [];
    const isOwned = (/** @type {string} */ key) => this.#withOwners(key).indexOf(write.key) > 0;
    const recent = this.#run.lines.filter(({ beat, t }) => beat < line.beat && Math.abs(write.t - t) <= LINE_SECONDS);
    const cause = recent.findLast(({ objects }) => objects.some(isOwned));
    return cause ? [cause, ...this.of(cause, cause.objects.findLast(isOwned))] : [];
  }

  /** The line as if it were about one of its objects only. @param {any} line @param {string} key */
  #partOf(line, key) {
    const keyOf = (/** @type {number} */ revision) => this.#run.writeOf(revision, line.t)?.key ?? "";
    const isOwn = (/** @type {string} */ cause) => this.#closest(line.objects, [cause]).includes(key);
    const reasons = [...line.reasons].filter((revision) => isOwn(keyOf(revision)));
    const closest = this.#closest(reasons.map(keyOf), [key]);
    return {
      ...line,
      objects: [key],
      reasons: reasons.filter((revision) => closest.includes(keyOf(revision))),
      nodes: this.#closest(line.nodes, [key]),
    };
  }

  /** The candidates that are most closely related to any of the subjects; all if none is. @param {string[]} candidates @param {string[]} subjects */
  #closest(candidates, subjects) {
    const ranks = candidates.map((each) => Math.max(...subjects.map((subject) => this.#closeness(each, subject))));
    const best = Math.max(...ranks);
    return candidates.filter((_, index) => ranks[index] === best);
  }

  /** @param {string} one @param {string} other */
  #closeness(one, other) {
    if (one === other) return 4;
    const owners = this.#withOwners(one);
    const otherOwners = this.#withOwners(other);
    if (owners.includes(other) || otherOwners.includes(one)) return 3;
    if (owners.at(-1) === otherOwners.at(-1)) return 2;
    return this.#uses(one, other) || this.#uses(other, one) ? 1 : 0;
  }

  /** An object and its chain of owners. @param {string} key */
  #withOwners(key) {
    const chain = [key];
    for (;;) {
      const [reference] = this.#objects.get(chain[chain.length - 1])?.metadata?.ownerReferences ?? [];
      const owner = this.#keysByUid.get(reference?.uid);
      if (!owner || chain.includes(owner)) return chain;
      chain.push(owner);
    }
  }

  /** Whether an object is a Pod with that node or PVC, or belongs to a Service that selects that Pod. @param {string} key @param {string} used */
  #uses(key, used) {
    const { spec = {}, metadata = {} } = this.#objects.get(key) ?? {};
    const claims = [...(spec.volumes ?? [])].map((volume) => volume.persistentVolumeClaim?.claimName);
    const named = claims.map((name) => `PersistentVolumeClaim ${metadata.namespace}/${name}`);
    if ([`Node ${spec.nodeName}`, ...named].includes(used)) return true;
    const service = this.#withOwners(key).find((each) => each.startsWith("Service "));
    if (!service || !used.startsWith(`Pod ${metadata.namespace}/`)) return false;
    const labels = this.#objects.get(used)?.metadata?.labels ?? {};
    const selector = Object.entries(this.#objects.get(service)?.spec?.selector ?? {});
    return selector.length > 0 && selector.every(([name, value]) => labels[name] === value);
  }
}
