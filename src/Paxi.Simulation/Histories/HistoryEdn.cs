using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Paxi.TestKit.Histories;

/// <summary>
/// Reads a register history of Jepsen or Maelstrom (https://github.com/jepsen-io/history). An operation has two
/// entries, its invocation and its completion, and the order of the entries is their order in real time. Keys and
/// values must be atoms: only then can a cas <c>[old new]</c> be distinguished from <c>[key [old new]]</c>, and a
/// register from a set. The key may instead be in a field <c>:key</c>.
/// </summary>
internal sealed partial class HistoryEdn
{
    /// <summary>The key of all operations in a history of one register.</summary>
    public const string OnlyKey = "register";

    private const string Blanks = @"(?>[\s,\uFEFF]+|;[^\r\n]*)*";
    private const string Read = ":read", Write = ":write", Cas = ":cas";
    private const string OnlyRegisters = "only register histories can be checked, not transactions, lists or sets";

    private readonly List<Operation> _operations = [];

    /// <summary>For each process with an operation in progress, its index and its <c>:f</c>.</summary>
    private readonly Dictionary<long, (int Index, string Function)> _pending = [];

    /// <summary>The first invocation decides this for all.</summary>
    private KeyPlace? _keyPlace;

    private long _time = -1;
    private int _line;

    /// <summary>Where the entries name their register.</summary>
    private enum KeyPlace
    {
        Nowhere,
        InValue,
        InField,
    }

    /// <summary>Whether the text begins with a map that has a keyword, possibly tagged or in a vector.</summary>
    public static bool Begins(byte[] head) => EdnStart().IsMatch(Encoding.UTF8.GetString(head));

    public static History Parse(Stream utf8)
    {
        var strict = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
        using var text = new StreamReader(utf8, strict, detectEncodingFromByteOrderMarks: false, leaveOpen: true);
        var history = new HistoryEdn();
        foreach (var (value, line) in new EdnReader(text).Entries())
        {
            history._line = line;
            history.Add(value as EdnMap
                ?? throw history.Error($"{value.Excerpt()} is not a map; expected {{:process 0, :type :invoke, …}}"));
        }

        return History.FromValidated(history._operations, checkClients: false);
    }

    /// <summary>The text by which atoms are compared, or null for <c>nil</c>.</summary>
    private static string? TextOf(EdnAtom atom) =>
        atom == EdnAtom.Nil ? null : atom.Integer?.ToString(CultureInfo.InvariantCulture) ?? atom.Text;

    /// <returns>Null if the value does not have the form that the function needs.</returns>
    private static Operation? OperationOf(string function, string key, EdnValue value) => (function, value) switch
    {
        (Read, EdnAtom read) => new() { Kind = OperationKind.Get, Key = key, Result = TextOf(read) },
        (Write, EdnAtom { Text: "nil" }) => new() { Kind = OperationKind.Delete, Key = key },
        (Write, EdnAtom written) => new() { Kind = OperationKind.Set, Key = key, Value = TextOf(written) },
        (Cas, EdnSequence { Items: [EdnAtom old, EdnAtom written] }) =>
            new() { Kind = OperationKind.CompareAndSet, Key = key, Expected = TextOf(old), Value = TextOf(written) },
        _ => null,
    };

    private static Operation? KeyedOperationOf(string function, EdnValue value) =>
        value is EdnSequence { Items: [EdnAtom key, var rest] }
            ? OperationOf(function, TextOf(key) ?? key.Text, rest)
            : null;

    private void Add(EdnMap entry)
    {
        var type = entry[":type"];
        if (entry[":process"] is not EdnAtom { Integer: { } process })
        {
            // Fault injectors have names instead of numbers, and report only :info.
            var isFault = type is EdnAtom { Text: ":info" }
                && entry[":f"] is not EdnAtom { Text: Read or Write or Cas };
            if (isFault || entry[":process"] is EdnAtom { Text: ":nemesis" })
            {
                return;
            }

            throw Error($":process is {entry[":process"].Excerpt()}; expected an integer or :nemesis");
        }

        if (entry[":f"] is not EdnAtom { Text: Read or Write or Cas } function)
        {
            throw Error($":f is {entry[":f"].Excerpt()}; expected :read, :write or :cas, because {OnlyRegisters}");
        }

        if (EdnFields.Fault(entry) is { } fault)
        {
            throw Error(fault);
        }

        var key = entry[":key"] is EdnAtom atom
            ? TextOf(atom)
            : throw Error($":key is {entry[":key"].Excerpt()}; a key cannot be a collection");

        // Threads read the clock before their entries are ordered, so :time is kept only where it fits the order.
        _time = entry[":time"] is EdnAtom { Integer: long time and < HistoryValidation.LastTime / 2 }
            ? Math.Max(time, _time + 1)
            : _time + 1;
        switch (type)
        {
            case EdnAtom { Text: ":invoke" }:
                Invoke(process, function.Text, key, entry[":value"]);
                break;
            case EdnAtom { Text: ":ok" }:
                Succeed(EndPending(process, function.Text, key), function.Text, entry[":value"]);
                break;
            case EdnAtom { Text: ":fail" }:
                // A failed cas does not prove a mismatch, because it may have failed for any reason.
                var failed = EndPending(process, function.Text, key);
                _operations[failed] = _operations[failed] with { Ok = false, End = _time };
                break;
            case EdnAtom { Text: ":info" }:
                // The outcome stays unknown, so the operation may also take effect after this entry.
                EndPending(process, function.Text, key);
                break;
            default:
                throw Error($":type is {type.Excerpt()}; expected :invoke, :ok, :fail or :info");
        }
    }

    private void Invoke(long process, string function, string? key, EdnValue value)
    {
        if (_pending.TryGetValue(process, out var earlier))
        {
            throw Error($"process {process} has not completed its operation of line {_operations[earlier.Index].Line}; "
                + "expected :ok, :fail or :info before its next :invoke");
        }

        var valuePlace = KeyedOperationOf(function, value) is null ? KeyPlace.Nowhere : KeyPlace.InValue;
        _keyPlace ??= key is null ? valuePlace : KeyPlace.InField;
        if ((key is not null) != (_keyPlace == KeyPlace.InField))
        {
            throw Error($"only one of this :invoke and that of line {_operations[0].Line} has a :key; "
                + "expected it in all operations or in none");
        }

        var operation = Interpret(function, key ?? OnlyKey, value);
        if (operation is { Kind: OperationKind.CompareAndSet, Value: null })
        {
            throw Error("a :cas to nil cannot be checked; record another value in place of nil");
        }

        _pending.Add(process, (_operations.Count, function));
        _operations.Add(operation with { Client = process, Start = _time, Line = _line, Result = null });
    }

    /// <returns>The index of the operation that the process had in progress.</returns>
    private int EndPending(long process, string function, string? key)
    {
        if (!_pending.Remove(process, out var pending) || pending.Function != function)
        {
            throw Error($"process {process} has no {function} in progress; expected its :invoke on an earlier line");
        }

        // A completion need not repeat the key.
        var invoked = _operations[pending.Index];
        if (key is not null && key != invoked.Key)
        {
            throw Error($"the :key differs from that of the :invoke of line {invoked.Line}; expected the same in both");
        }

        return pending.Index;
    }

    private void Succeed(int index, string function, EdnValue value)
    {
        var invoked = _operations[index];

        // The completion of a write or cas need not repeat the arguments.
        var completed = function != Read && value == EdnAtom.Nil ? invoked : Interpret(function, invoked.Key, value);
        if ((completed.Key, completed.Expected, completed.Value) != (invoked.Key, invoked.Expected, invoked.Value))
        {
            throw Error($":value is {value.Excerpt()}; expected the arguments of the :invoke of line {invoked.Line}");
        }

        _operations[index] = invoked with
        {
            Ok = true,
            End = _time,
            Result = completed.Result,
            Swapped = function == Cas ? true : null,
        };
    }

    /// <param name="key">The key, unless the values of this history have one.</param>
    private Operation Interpret(string function, string key, EdnValue value)
    {
        var hasKeys = _keyPlace == KeyPlace.InValue;
        if ((hasKeys ? KeyedOperationOf(function, value) : OperationOf(function, key, value)) is { } operation)
        {
            return operation;
        }

        var form = function == Cas ? "[OLD NEW]" : "VALUE";
        var origin = (_keyPlace, _operations) switch
        {
            (KeyPlace.InField, _) => ", because the key is in :key",
            (_, [var first, ..]) => $", because line {first.Line} has {(hasKeys ? "a" : "no")} key",
            _ => $" or [KEY {form}]",
        };
        throw Error($"the :value of this {function} is {value.Excerpt()}; expected {(hasKeys ? $"[KEY {form}]" : form)}"
            + $"{origin}. Keys and values cannot be collections, and {OnlyRegisters}");
    }

    private HistoryException Error(string problem) => new(_line, problem);

    [GeneratedRegex($@"\A{Blanks}(?:[\[(]{Blanks})?(?:#[\w./-]+\s*)?\{{{Blanks}:")]
    private static partial Regex EdnStart();
}
