using Paxi.Node.Export;
using Xunit;

namespace Paxi.Node.Tests;

public sealed class ReplacedFileTests
{
    [Theory]
    [InlineData("")]
    [InlineData("earlier")]
    public void A_file_stays_as_it_was_until_the_new_one_is_whole(string before)
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, before);
            using (var failed = new ReplacedFile(path))
            {
                failed.Stream.Write("half"u8);
            }

            Assert.Equal(before, File.ReadAllText(path));
            using (var whole = new ReplacedFile(path))
            {
                whole.Stream.Write("whole"u8);
                whole.Commit();
            }

            Assert.Equal("whole", File.ReadAllText(path));
        }
        finally
        {
            File.Delete(path);
        }
    }
}
