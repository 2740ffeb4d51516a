using System.Security.Cryptography;
using System.Text;
using CsCheck;
using Paxi.Node.Export;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Generated exports and backups, as <c>import</c> and <c>restore</c> read them.</summary>
public sealed class ExportPropertyTests
{
    private static readonly Gen<string> Text =
        Property.Text(["a", " ", "\"", "\\", "\n", "\r", "\0", "é", "😀", "\u2028", "\uFEFF"], 1, 6);

    private static readonly Gen<(string Key, byte[] Value, bool IsLeased)[]> Entries =
        Gen.Select(Text, Gen.OneOf(Gen.Byte.Array[0, 40], Text.Select(Encoding.UTF8.GetBytes)), Gen.Bool).Array[0, 12];

    [Fact]
    public void What_was_exported_is_imported() => Gen.Select(Entries, Gen.Bool).ForAll(500, static sample =>
    {
        var (entries, hasChecksum) = sample;
        Assert.Equal(entries.Select(Show), Read(Write(entries, hasChecksum)));
    });

    [Fact]
    public void Damage_is_reported_in_one_line_and_never_passes_a_checksum()
    {
        var refused = 0;
        Gen.Select(Entries, Gen.Bool, ByteEdit.Any).ForAll(2_000, sample =>
        {
            var (entries, hasChecksum, edit) = sample;
            var file = Write(entries, hasChecksum);
            var damaged = edit.Apply(file);
            try
            {
                Assert.Equal(entries.Length, Read(damaged).Count);
                Assert.True(!hasChecksum || damaged.SequenceEqual(file), "the damage passed the checksum");
            }
            catch (InvalidDataException fault)
            {
                refused++;
                Assert.DoesNotContain('\n', fault.Message);
            }
        });

        Assert.InRange(refused, 1_000, 1_999);
    }

    private static byte[] Write((string Key, byte[] Value, bool IsLeased)[] entries, bool hasChecksum)
    {
        var keys = entries.Select(static entry =>
            new ExportedKey(entry.Key, entry.Value, entry.IsLeased ? new(31, TimeSpan.FromHours(1)) : default));
        using var file = new MemoryStream();
        ExportFile.WriteAsync(keys.ToAsyncEnumerable(), file, hasChecksum, default).GetAwaiter().GetResult();
        if (hasChecksum)
        {
            file.Write(ExportFile.Padding(file.Length));
            file.Write(SHA256.HashData(file.ToArray()));
        }

        return file.ToArray();
    }

    private static List<string> Read(byte[] file) =>
        [.. new ExportReader(new MemoryStream(file)).Entries().Select(key => Show((key.Key, key.Value, key.IsLeased)))];

    private static string Show((string Key, byte[] Value, bool IsLeased) entry) =>
        $"{entry.Key} = {Convert.ToHexString(entry.Value)}, {entry.IsLeased}";
}
