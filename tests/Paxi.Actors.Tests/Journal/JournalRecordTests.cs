using CsCheck;
using Paxi.Actors.Journal;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

/// <summary>The checksum of a stored record covers its table, key and value.</summary>
public sealed class JournalRecordTests
{
    [Fact]
    public void A_record_is_read_only_with_its_own_key_and_value() =>
        Gen.Select(Gen.Byte, Gen.Byte.Array[0, 40], Gen.Byte.Array[0, 200], ByteEdit.Any).ForAll(5_000, static sample =>
        {
            var (table, name, value, edit) = sample;
            var key = JournalRecord.Key(table, name);
            var stored = JournalRecord.Value(key, value);
            Assert.True(JournalRecord.TryValue(key, stored, out var read));
            Assert.Equal(value, read.ToArray());

            var (otherKey, otherValue) = (edit.Apply(key), edit.Apply(stored));
            Assert.Equal(otherKey.SequenceEqual(key), JournalRecord.TryValue(otherKey, stored, out _));
            Assert.Equal(otherValue.SequenceEqual(stored), JournalRecord.TryValue(key, otherValue, out _));
        });
}
