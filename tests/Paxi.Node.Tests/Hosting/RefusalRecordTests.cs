using Akka.Actor;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "quick")]
public sealed class RefusalRecordTests : IDisposable
{
    private const string Taken = "paxi refusal 1\ntaken akka.tcp://paxi@node-2:1735\n";
    private const string Called = "paxi refusal 1\ncalled replica 3.1\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("paxi-refusal-");

    private string Path => System.IO.Path.Combine(_directory.FullName, "2.1.refused");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_taken_id_is_stored_in_format_1()
    {
        var holder = Address.Parse("akka.tcp://paxi@node-2:1735");

        new RefusalRecord(Path).SetHolder(holder, Assert.Fail);

        Assert.Equal(Taken, File.ReadAllText(Path));
        Assert.Equal((true, holder), (new RefusalRecord(Path).IsTaken, new RefusalRecord(Path).Holder));
    }

    [Fact]
    public void A_stored_caller_refuses_no_start()
    {
        File.WriteAllText(Path, Called);

        Assert.False(new RefusalRecord(Path).IsTaken);
    }

    [Theory]
    [InlineData(Taken)]
    [InlineData("")]
    [InlineData("paxi refusal 2\ncalled replica 3.1\n")]
    public void Any_other_file_refuses_the_start_until_it_is_deleted(string text)
    {
        File.WriteAllText(Path, text);

        Assert.True(new RefusalRecord(Path).IsTaken);
    }
}
