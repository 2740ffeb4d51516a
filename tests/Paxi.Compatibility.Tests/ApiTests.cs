using System.Reflection;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>Whatever a program could use of a released assembly is there, and asks no more of it.</summary>
public sealed class ApiTests
{
    [Theory]
    [InlineData("Paxi.Actors")]
    [InlineData("Paxi.Protocols")]
    [InlineData("Paxi.TestKit")]
    [InlineData("paxi")]
    [InlineData("paxi-bench")]
    public void Public_types_and_members_remain(string name)
    {
        var assembly = Assembly.Load(name);
        Assert.Equal(new Version(0, 1, 0, 0), assembly.GetName().Version);
        Released.AssertKept(
            $"{name}.api.txt", () => Released.Write(ApiSurface.Of(assembly)),
            released => ApiComparison.Compare(Released.Group(released), assembly));
    }
}
