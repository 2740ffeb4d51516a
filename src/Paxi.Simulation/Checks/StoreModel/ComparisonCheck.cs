namespace Paxi.TestKit.Checks;

/// <summary>Checks the answers to conditional transactions, each of which writes a unique value.</summary>
internal sealed class ComparisonCheck : Check
{
    public const string Title = "comparisons are atomic and final";

    private readonly HashSet<string> _failed = [];
    private readonly HashSet<string> _found = [];
    private readonly Dictionary<(string Key, string? Value), string> _successors = [];

    public override string Name => Title;

    public override string Source => "docs/protocols/wpaxos.md, Transactions";

    /// <summary>The transaction that would write this value was reported to have no effect.</summary>
    public void Failed(string value)
    {
        _failed.Add(value);
        if (_found.Contains(value))
        {
            Violate($"the write of '{value}' is reported as failed, but a client has found that value");
        }
    }

    public void Found(string key, string? value)
    {
        if (value is not null && _found.Add(value) && _failed.Contains(value))
        {
            Violate($"{key} has the value '{value}', whose write was reported as failed");
        }
    }

    /// <summary>These are the values of two keys that are only written together.</summary>
    public void FoundTogether(string? left, string? right)
    {
        if (left != right)
        {
            Violate($"a transaction finds '{left}' and '{right}' in keys that are only written together");
        }
    }

    /// <param name="old">Null if the key was absent.</param>
    public void Replaced(string key, string? old, string value)
    {
        if (!_successors.TryAdd((key, old), value))
        {
            Violate($"both '{_successors[(key, old)]}' and '{value}' have replaced '{old}' in {key}");
        }
    }
}
