using System.Buffers;
using System.Globalization;
using System.Text;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Banking;

/// <summary>
/// Accounts, each of which begins with <see cref="Opening"/>. Commands are text: <c>balance ann</c> and
/// <c>transfer ann bob 30</c>, and from version 2 on <c>sweep ann bob</c>, which transfers all. Each answers with the balance
/// of the first account. The accounts are the objects.
/// </summary>
/// <param name="version">A real program has one. This one can play its earlier release, for the simulator to upgrade.</param>
public sealed class Bank(int version = 2) : IObjectStateMachine, IVersionedStateMachine
{
    public const long Opening = 100;

    /// <summary>Sorted, so that equal states write equal bytes.</summary>
    private SortedDictionary<string, long> _accounts = new(StringComparer.Ordinal);

    /// <summary>What has been made or lost, over all accounts.</summary>
    public long Surplus => _accounts.Values.Sum(balance => balance - Opening);

    public int Version => version;

    public int VersionOf(ReadOnlySpan<byte> command) => Parse(command).Since;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var (_, account, to, asked) = Parse(command);
        if (to is not null)
        {
            var amount = asked ?? Balance(account);
            if (Balance(account) < amount)
            {
                throw new InvalidCommandException($"{account} has only {Balance(account)}");
            }

            _accounts[account] = Balance(account) - amount;
            _accounts[to] = Balance(to) + amount;
        }

        Encoding.UTF8.GetBytes(Balance(account).ToString(CultureInfo.InvariantCulture), result);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => command.StartsWith("balance "u8);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => !IsReadOnly(left) || !IsReadOnly(right);

    public void WriteSnapshot(IBufferWriter<byte> snapshot)
    {
        var writer = new WireWriter();
        foreach (var (account, balance) in _accounts)
        {
            writer.Text(account);
            writer.VarInt(balance);
        }

        snapshot.Write(writer.WrittenSpan);
    }

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        var accounts = new SortedDictionary<string, long>(StringComparer.Ordinal);
        for (var reader = new WireReader(snapshot); !reader.End;)
        {
            accounts[reader.Text()] = reader.VarInt();
        }

        _accounts = accounts;
    }

    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects)
    {
        var (_, account, to, _) = Parse(command);
        foreach (var key in new SortedSet<ObjectKey> { new(account), new(to ?? account) })
        {
            objects.Add(key);
        }
    }

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        if (_accounts.TryGetValue(key.ToString(), out var balance))
        {
            var writer = new WireWriter();
            writer.VarInt(balance);
            state.Write(writer.WrittenSpan);
        }
    }

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        if (state.IsEmpty)
        {
            _accounts.Remove(key.ToString());
        }
        else
        {
            _accounts[key.ToString()] = new WireReader(state).VarInt();
        }
    }

    private long Balance(string account) => _accounts.GetValueOrDefault(account, Opening);

    private (int Since, string Account, string? To, long? Amount) Parse(ReadOnlySpan<byte> command) =>
        Encoding.UTF8.GetString(command).Split(' ') switch
        {
            ["balance", [_, ..] account] => (1, account, null, null),
            ["transfer", [_, ..] from, [_, ..] to, var text] when uint.TryParse(text, NumberStyles.None, null, out var amount) =>
                (1, from, to, amount),
            ["sweep", [_, ..] from, [_, ..] to] when Version >= 2 => (2, from, to, null),
            _ => throw new InvalidCommandException("the bank has no such command"),
        };
}
