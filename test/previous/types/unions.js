// Matches the members of two versions of a union. Assignability cannot match objects, because an allowed change deep inside
// one, such as a new problem type, makes it unassignable.
import ts from 'typescript';

/** Returns the members of a union. Any other type is its own only member. */
export const membersOf = (/** @type {ts.Type} */ type) => (type.isUnion() ? type.types : [type]);

/** Reports whether each version of the package has its own copy of the type, unlike primitives and literals. */
const isDeclared = (/** @type {ts.Type} */ type) => Boolean(type.flags & (ts.TypeFlags.StructuredType | ts.TypeFlags.InstantiableNonPrimitive));

/**
 * Returns the member of `old` that corresponds to a member of `current`, or undefined if the member is new.
 * @param {ts.TypeChecker} checker @param {ts.Type} member @param {ts.Type} old @param {ts.Type} current
 */
export function counterpart(checker, member, old, current) {
  const unconstrained = old.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.Void);
  if (unconstrained || membersOf(old).includes(member)) return member;
  if (!isDeclared(member)) return checker.isTypeAssignableTo(member, old) ? member : undefined;

  const candidates = membersOf(old).filter(isDeclared);
  const unambiguous = candidates.length === 1 && membersOf(current).filter(isDeclared).length === 1;
  if (unambiguous) return candidates[0];

  const matches = candidates.filter((candidate) => hasShapeOf(checker, member, candidate));
  const namesake = matches.find((match) => checker.typeToString(match) === checker.typeToString(member));
  const shared = (/** @type {ts.Type} */ type) => type.getProperties().filter(({ name }) => member.getProperty(name)).length;
  return namesake ?? matches.sort((a, b) => shared(b) - shared(a))[0];
}

/**
 * Reports whether `member` has the required properties of `old`, and one of its values in each discriminant.
 * @param {ts.TypeChecker} checker @param {ts.Type} member @param {ts.Type} old
 */
function hasShapeOf(checker, member, old) {
  if (member.getCallSignatures().length < old.getCallSignatures().length) return false;
  return old.getProperties().every((property) => {
    if (property.flags & ts.SymbolFlags.Optional) return true;
    const kept = member.getProperties().find(({ name }) => name === property.name);
    if (!kept) return false;
    const values = membersOf(checker.getTypeOfSymbol(property));
    const discriminant = values.every(({ flags }) => flags & ts.TypeFlags.Unit);
    return !discriminant || values.some((value) => checker.isTypeAssignableTo(value, checker.getTypeOfSymbol(kept)));
  });
}
