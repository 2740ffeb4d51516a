using CsCheck;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The changes that the parts of a transaction carry.</summary>
public sealed class ObjectChangeTests
{
    /// <summary>Few different values, so that equal ones make the old versions hard to recognize.</summary>
    private static readonly Gen<byte[][]> s_values = Gen.Byte[0, 1].Array[0, 2].Array[0, 6];

    [Fact]
    public void A_change_turns_any_old_state_into_the_new_one() =>
        Gen.Select(s_values, s_values).ForAll(2_000, static states =>
        {
            var (before, after) = states;
            Assert.Equal([7, .. Versions(after)], Transmitted(before, after).Apply(() => Versions(before)).ToArray());
        });

    [Fact]
    public void A_change_has_only_the_added_values() =>
        Gen.Select(Gen.Int[0, 16], Gen.Int[0, 3], Gen.Int[1, 16]).ForAll(300, static counts =>
        {
            var (old, added, limit) = counts;
            var values = Enumerable.Range(0, added + old).Select(static age =>
                Enumerable.Repeat((byte)age, 100).ToArray()).ToArray();

            var change = new ObjectChange(null, Transmitted(values[added..], [.. values.Take(limit)]));

            Assert.InRange(change.ToBytes().Length, 0, 20 + (101 * Math.Max(added, 1)));
        });

    [Fact]
    public void A_change_of_another_state_still_has_the_newest_value() =>
        Gen.Select(s_values, s_values.Where(static values => values.Length > 0), s_values).ForAll(500, static states =>
        {
            var (before, after, other) = states;
            var reader = new WireReader(Transmitted(before, after).Apply(() => Versions(other))[1..]);

            var count = reader.VarInt();
            Assert.Equal(after[0], reader.Bytes().ToArray());
            for (; count > 1; count--)
            {
                reader.Bytes();
            }

            Assert.True(reader.End);
        });

    [Fact]
    public void Any_bytes_are_a_change_or_are_refused() => Gen.Byte[0, 3].Array[0, 24].ForAll(5_000, static bytes =>
        Assert.True(Record.Exception(() =>
            ObjectChange.Read(bytes).State?.Apply(() => Versions([[1]]))) is null or WireFormatException));

    private static StateChange Transmitted(byte[][] before, byte[][] after)
    {
        byte[] state = [7, .. Versions(after)];
        return ObjectChange.Read(
            new ObjectChange(null, StateChange.Of(state, state.AsMemory(1), Versions(before))).ToBytes()).State!;
    }

    private static byte[] Versions(byte[][] values)
    {
        var writer = new WireWriter();
        writer.VarInt(values.Length);
        Array.ForEach(values, value => writer.Bytes(value));
        return values.Length == 0 ? [] : writer.ToArray();
    }
}
