// Compares two versions of a package's types. A union that a program receives must gain no member, because an exhaustive
// switch would miss it. A union that a program only supplies may grow. No export or property may be removed.
import ts from 'typescript';
import { counterpart, membersOf } from './unions.js';

/** @typedef {'result' | 'input'} Role Whether a program receives a value or supplies it. */

/** These exports mirror the OpenAPI file, whose own comparison can tell requests from responses. */
const generated = ['components', 'paths'];

/** The API tells clients to expect new problem types. */
const isProblemType = (/** @type {ts.Type} */ type) => type.isStringLiteral() && type.value.startsWith('/problems/');

/**
 * Returns the incompatible differences between two sets of modules.
 * @param {Map<string, string>} before declaration files by module name
 * @param {Map<string, string>} after
 */
export function compareModules(before, after) {
  const options = { strict: true, target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.NodeNext, types: [] };
  const program = ts.createProgram([...before.values(), ...after.values()], options);
  const checker = program.getTypeChecker();
  const comparison = new Comparison(checker);
  const types = [];
  for (const [module, file] of before) {
    const currentExports = after.has(module) ? exportsOf(program, after.get(module)) : new Map();
    for (const [name, old] of exportsOf(program, file)) {
      const path = `${module} ${name}`;
      const current = currentExports.get(name);
      if (!current) {
        comparison.differences.add(`${path} is missing`);
      } else if (old.flags & ts.SymbolFlags.Value) {
        comparison.compare(path, checker.getTypeOfSymbol(old), checker.getTypeOfSymbol(current), 'result');
      } else if (!generated.includes(name)) {
        types.push({ path, old: checker.getDeclaredTypeOfSymbol(old), current: checker.getDeclaredTypeOfSymbol(current) });
      }
    }
  }
  // A type that no exported value uses could have either role, so the stricter rule applies.
  for (const { path, old, current } of types) {
    if (!comparison.isInput(old)) comparison.compare(path, old, current, 'result');
  }
  return [...comparison.differences];
}

/** Returns a module's exported symbols by name. */
function exportsOf(/** @type {ts.Program} */ program, /** @type {string} */ file) {
  const checker = program.getTypeChecker();
  const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
  return new Map(symbols.map((symbol) => [symbol.name, symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol]));
}

/** Reports whether a property is private, or is declared by a dependency or the standard library. */
function isIgnored(/** @type {ts.Symbol} */ property) {
  const foreign = property.declarations?.some((node) => node.getSourceFile().fileName.includes('/node_modules/'));
  return foreign || property.name.startsWith('#');
}

/** Walks the old and the current version of types side by side. */
class Comparison {
  /** @type {Set<string>} */
  differences = new Set();
  #checker;
  /** @type {Set<ts.Type>} */
  #inputs = new Set();
  /** The current types that each old type was compared with. @type {Record<Role, Map<ts.Type, Set<ts.Type>>>} */
  #visited = { result: new Map(), input: new Map() };

  constructor(/** @type {ts.TypeChecker} */ checker) {
    this.#checker = checker;
  }

  /** Reports whether an old type has been compared as an input, possibly an optional one. */
  isInput(/** @type {ts.Type} */ old) {
    return this.#inputs.has(this.#checker.getNonNullableType(old));
  }

  /** @param {string} path @param {ts.Type} old @param {ts.Type} current @param {Role} role */
  compare(path, old, current, role) {
    if (role === 'input') this.#inputs.add(this.#checker.getNonNullableType(old));
    for (const member of membersOf(current)) {
      const match = counterpart(this.#checker, member, old, current);
      if (!match) {
        const closed = role === 'result' && !isProblemType(member);
        if (closed) this.differences.add(`${old.aliasSymbol?.name ?? path} has the new member ${this.#checker.typeToString(member)}`);
      } else if (match !== member) {
        this.#compareObjects(path, match, member, role);
      }
    }
  }

  /** @param {string} path @param {ts.Type} old @param {ts.Type} current @param {Role} role */
  #compareObjects(path, old, current, role) {
    const compared = this.#visited[role].get(old) ?? new Set();
    if (compared.has(current)) return; // Types can be recursive.
    compared.add(current);
    this.#visited[role].set(old, compared);

    this.#compareProperties(path, old, current, role);
    this.#compareElements(path, old, current, role);
    this.#compareSignatures(path, old, current, role);
  }

  /** @param {string} path @param {ts.Type} old @param {ts.Type} current @param {Role} role */
  #compareProperties(path, old, current, role) {
    for (const property of old.getProperties()) {
      if (isIgnored(property)) continue;
      const name = `${path}.${property.name}`;
      const kept = current.getProperties().find(({ escapedName }) => escapedName === property.escapedName);
      if (kept) this.compare(name, this.#checker.getTypeOfSymbol(property), this.#checker.getTypeOfSymbol(kept), role);
      else this.differences.add(`${name} is missing`);
    }
  }

  /**
   * Compares the contents of arrays, promises, records and the like.
   * @param {string} path @param {ts.Type} old @param {ts.Type} current @param {Role} role
   */
  #compareElements(path, old, current, role) {
    const elementsOf = (/** @type {ts.Type} */ type) => {
      const generic = type.objectFlags & ts.ObjectFlags.Reference;
      return [type.getStringIndexType(), ...(generic ? this.#checker.getTypeArguments(type) : [])];
    };
    for (const [before, after] of pairs(elementsOf(old), elementsOf(current))) this.compare(path, before, after, role);
  }

  /**
   * Parameters have the opposite role of their function, so those of a callback are results.
   * @param {string} path @param {ts.Type} old @param {ts.Type} current @param {Role} role
   */
  #compareSignatures(path, old, current, role) {
    const signaturesOf = (/** @type {ts.Type} */ type) => [...type.getCallSignatures(), ...type.getConstructSignatures()];
    const opposite = role === 'result' ? 'input' : 'result';
    for (const [before, after] of pairs(signaturesOf(old), signaturesOf(current))) {
      this.compare(`${path}()`, before.getReturnType(), after.getReturnType(), role);
      for (const [parameter, kept] of pairs(before.parameters, after.parameters)) {
        this.compare(`${path}(${parameter.name})`, this.#checker.getTypeOfSymbol(parameter), this.#checker.getTypeOfSymbol(kept), opposite);
      }
    }
  }
}

/**
 * Pairs the items at the positions that both lists fill.
 * @template T
 * @param {readonly T[]} first
 * @param {readonly T[]} second
 */
function pairs(first, second) {
  return first.map((item, i) => [item, second[i]]).filter((pair) => pair.every(Boolean));
}
