using System.Buffers;
using Paxi.Actors.StateMachines;
using Xunit;

namespace Paxi.Actors.Tests.StateMachines;

/// <summary>The quota protects the heap only if the memory of the keys follows the size that it counts.</summary>
public sealed class KeyMemoryTests
{
    private const int KeyCount = 5000;
    private const int ValueBytes = 1040;

    [Theory]
    [InlineData("delete")]
    [InlineData("shrink")]
    [InlineData("grow")]
    [InlineData("replace")]
    public void Scattered_changes_release_memory_and_keep_the_other_keys_and_an_open_snapshot(string change)
    {
        var keys = new StoredKeys();
        var values = Enumerable.Range(0, KeyCount).Select(static index => Value(index, ValueBytes)).ToArray();
        for (var index = 0; index < KeyCount; index++)
        {
            keys.Add(Key(index), values[index]);
        }

        var (before, captured) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        keys.Write(before);
        using var snapshot = keys.Capture();
        var order = Enumerable.Range(0, KeyCount).ToArray();
        new Random(1).Shuffle(order);

        foreach (var index in order.Skip(KeyCount / 10))
        {
            values[index] = Apply(keys, index, change);
        }

        Assert.InRange(keys.AllocatedBytes, keys.Bytes, (keys.Bytes * 5 / 4) + (256 << 10));
        for (var index = 0; index < KeyCount; index++)
        {
            var value = keys.Find(Key(index), out var versions) < 0 ? [] : versions.Newest.ToArray();
            Assert.True(value.AsSpan().SequenceEqual(values[index]), $"key {index} has another value");
        }

        Assert.False(snapshot.Write(captured, int.MaxValue));
        Assert.True(before.WrittenSpan.SequenceEqual(captured.WrittenSpan));
    }

    /// <summary>Returns the new value, which is empty after a delete.</summary>
    private static byte[] Apply(StoredKeys keys, int index, string change)
    {
        var number = keys.Find(Key(index), out _);
        if (change == "delete")
        {
            keys.Remove(number);
            return [];
        }

        var value = Value(index, change == "grow" ? 1200 : 8);
        if (change == "replace")
        {
            keys.Replace(Key(index), new Versions((byte[])[(byte)value.Length, .. value]));
        }
        else
        {
            keys.Add(number, value, versionLimit: 1);
        }

        return value;
    }

    private static byte[] Key(int index) => BitConverter.GetBytes(index);

    private static byte[] Value(int index, int length)
    {
        var value = new byte[length];
        new Random(index).NextBytes(value);
        return value;
    }
}
