namespace Paxi.TestKit.Linearizability;

/// <summary>The precondition of a <see cref="Step"/> on the current value of its key.</summary>
internal enum Requirement : byte
{
    /// <summary>No precondition: a blind write.</summary>
    None,

    /// <summary>The value must equal the operand.</summary>
    Equal,

    /// <summary>The value must differ from the operand.</summary>
    NotEqual,

    /// <summary>
    /// No precondition, but the step writes only if the value equals the operand: a compare-and-set of unknown outcome.
    /// </summary>
    WriteIfEqual,
}

/// <summary>
/// A precondition and an optional write on one key. The linearizability check compiles each operation to such steps,
/// with its results as preconditions, so that the search need not know the kinds of operation. Values are numbers that
/// are unique across a partition's keys, so a value also identifies its key.
/// </summary>
/// <param name="Key">The key's number in its partition.</param>
/// <param name="Requirement">The precondition.</param>
/// <param name="Operand">The value that the precondition compares with; -1 for none.</param>
/// <param name="Write">The value written; -1 for none.</param>
/// <param name="IsOuter">True when no step before it in the same operation writes the key.</param>
internal readonly record struct Step(int Key, Requirement Requirement, int Operand, int Write, bool IsOuter)
{
    public const int Nothing = -1;

    /// <summary>Whether the step never writes.</summary>
    public bool IsReadOnly => Write == Nothing;

    /// <summary>Whether the step may depend on a value being absent from the key.</summary>
    public bool IsNegative => Requirement is Requirement.NotEqual or Requirement.WriteIfEqual;

    /// <summary>Whether the step can be taken when the key holds a value.</summary>
    public bool Allows(int value) => Requirement switch
    {
        Requirement.Equal => value == Operand,
        Requirement.NotEqual => value != Operand,
        _ => true,
    };

    /// <summary>The value of the key after the step.</summary>
    public int After(int value) =>
        Write == Nothing || (Requirement == Requirement.WriteIfEqual && value != Operand) ? value : Write;
}
